package server

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Datastore is the datastore of kube-apiserver: a single member or a cluster.
type Datastore struct {
	// Endpoint contains the client URLs of all members, separated by commas, as in --etcd-servers.
	Endpoint string
	members  []*Server
	ended    *Server
}

// StartDatastore starts the number of members that the environment variable CONFORMANCE_MEMBERS specifies, or one. They
// are stopped when the test ends.
func StartDatastore(t testing.TB, flags ...string) *Datastore {
	t.Helper()
	count, err := strconv.Atoi(os.Getenv("CONFORMANCE_MEMBERS"))
	if err != nil || count < 2 {
		only := Start(t, flags...)
		return &Datastore{Endpoint: only.Endpoint, members: []*Server{only}}
	}
	return StartCluster(t, count, flags...)
}

// StartSecureDatastore starts a single member of the given program. It uses TLS and requires client certificates.
func StartSecureDatastore(t testing.TB, program string, flags ...string) *Datastore {
	t.Helper()
	only := StartProgramSecurely(t, program, t.Name(), flags...)
	return &Datastore{Endpoint: only.Endpoint, members: []*Server{only}}
}

// StartCluster starts `count` members. They are stopped when the test ends.
func StartCluster(t testing.TB, count int, flags ...string) *Datastore {
	t.Helper()
	NotThroughSpare(t, "the cluster has etcd's flags")
	d := &Datastore{}
	var endpoints, peers []string
	for number := 1; number <= count; number++ {
		member := &Server{name: fmt.Sprintf("%s/m%d", t.Name(), number), program: Binary(), flags: flags, member: fmt.Sprint("m", number), secure: secureByDefault}
		if err := member.allocate(); err != nil {
			t.Fatal(err)
		}
		endpoints, peers = append(endpoints, member.Endpoint), append(peers, member.member+"="+member.Peer)
		d.members = append(d.members, member)
	}
	d.Endpoint = strings.Join(endpoints, ",")
	for _, member := range d.members {
		member.initialCluster = strings.Join(peers, ",")
		if err := member.spawn(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { member.end(t) })
	}
	for _, member := range d.members {
		if err := member.awaitReady(); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

// Join adds a member to the cluster of s and starts it. The new member serves requests when Join returns, and is
// stopped when the test ends.
func Join(t testing.TB, s *Server) *Server {
	t.Helper()
	NotThroughSpare(t, "nodes join with a token")
	member := &Server{name: t.Name() + "/joins", program: s.program, flags: append([]string{"--initial-cluster-state=existing"}, s.flags...), member: "joins", secure: s.secure}
	if err := member.allocate(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Client(t).MemberAdd(Context(t), []string{member.Peer}); err != nil {
		t.Fatal(err)
	}
	member.initialCluster = s.initialCluster + ",joins=" + member.Peer
	err := member.launch()
	t.Cleanup(func() { member.end(t) })
	if err != nil {
		t.Fatal(err)
	}
	return member
}

// IsCluster reports whether another member can take over.
func (d *Datastore) IsCluster() bool { return len(d.members) > 1 }

// Members returns all members.
func (d *Datastore) Members() []*Server { return d.members }

// Any returns a member that serves requests.
func (d *Datastore) Any() *Server { return d.members[0] }

// Follower returns a member that is not the leader.
func (d *Datastore) Follower(t testing.TB) *Server {
	t.Helper()
	leader := d.Leader(t)
	for _, member := range d.members {
		if member != leader {
			return member
		}
	}
	t.Fatal("there is one member alone")
	return nil
}

// Kill kills the leader, or the only member, like a crash.
func (d *Datastore) Kill(t testing.TB) {
	t.Helper()
	d.ended = d.Leader(t)
	d.ended.Kill()
}

// Stop stops the same member with SIGTERM and reports whether it exited in time.
func (d *Datastore) Stop(t testing.TB) bool {
	t.Helper()
	d.ended = d.Leader(t)
	return d.ended.Stop()
}

// Restart starts the stopped member again and waits until it serves requests.
func (d *Datastore) Restart(t testing.TB) {
	t.Helper()
	d.ended.Restart(t)
}

// Leader returns the leader.
func (d *Datastore) Leader(t testing.TB) *Server {
	t.Helper()
	for began := time.Now(); time.Since(began) < startPatience; time.Sleep(100 * time.Millisecond) {
		for _, member := range d.members {
			if member.leads() {
				return member
			}
		}
	}
	t.Fatal("no member leads")
	return nil
}

func (s *Server) leads() bool {
	client, err := NewClient(s.Endpoint)
	if err != nil {
		return false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	status, err := client.Status(ctx, s.Endpoint)
	return err == nil && status.Leader == status.Header.MemberId
}

// Client returns an official client for all members, which is closed when the test ends.
func (d *Datastore) Client(t testing.TB) *clientv3.Client {
	t.Helper()
	return clientOf(t, d.Endpoint)
}
