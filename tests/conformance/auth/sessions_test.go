package auth

import (
	"bytes"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"regent/tests/conformance/server"
)

func TestASimpleTokenExpiresAndACrashDoesNotReviveIt(t *testing.T) {
	t.Parallel()
	s := server.Start(t, fastHashes, "--auth-token-ttl=1")
	enable(t, s.Client(t))
	token := logIn(t, connect(t, s), "alice")
	time.Sleep(2500 * time.Millisecond)
	want(t, "after the TTL", read(t, connect(t, s), token), invalidToken)
	s.Kill()
	s.Restart(t)
	want(t, "after a crash", read(t, connect(t, s), token), invalidToken)
	want(t, "without a token", read(t, connect(t, s), ""), "etcdserver: user name is empty")
}

func TestATokenWorksOnAllMembersAtOnceAndEndsWithItsPassword(t *testing.T) {
	t.Parallel()
	cluster := server.StartCluster(t, 3, fastHashes)
	leader, follower := connect(t, cluster.Leader(t)), connect(t, cluster.Follower(t))
	enable(t, cluster.Client(t))
	want(t, "without a token", read(t, follower, ""), "etcdserver: user name is empty")
	var token string
	for range 100 {
		token = logIn(t, leader, "alice")
		ctx := withToken(server.Context(t), token)
		watch := must(pb.NewWatchClient(follower).Watch(ctx))
		_ = watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("a")}}})
		must(pb.NewKVClient(follower).Put(ctx, &pb.PutRequest{Key: []byte("a1")}))
		want(t, "a watch", must(watch.Recv()).CancelReason, "")
	}
	want(t, "another secret", read(t, follower, "abcdefghijklmnop"+token[16:]), invalidToken)
	asRoot := withToken(server.Context(t), logIn(t, follower, "root"))
	must(pb.NewAuthClient(leader).UserChangePassword(asRoot, &pb.AuthUserChangePasswordRequest{Name: "alice", Password: "new"}))
	want(t, "after a new password", read(t, follower, token), invalidToken)
}

func TestAMemberThatMissedTheEnablingOpensNoWatch(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("etcd answers nothing without a quorum")
	}
	t.Parallel()
	cluster := server.StartCluster(t, 3, fastHashes)
	client, away := cluster.Client(t), cluster.Follower(t)
	must(client.RoleAdd(server.Context(t), "all members are upgraded"))
	away.Stop()
	enable(t, client)
	var others []*os.Process
	for _, member := range cluster.Members() {
		if member != away {
			others = append(others, must(os.FindProcess(member.Process().ID())))
			_ = others[len(others)-1].Signal(syscall.SIGSTOP)
		}
	}
	var restarted sync.WaitGroup
	restarted.Go(func() { away.Restart(t) })
	defer restarted.Wait()
	connection := connect(t, away)
	watch := must(pb.NewWatchClient(connection).Watch(t.Context(), grpc.WaitForReady(true)))
	_ = watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("a")}}})
	must(pb.NewMaintenanceClient(connection).Status(server.Context(t), &pb.StatusRequest{}))
	for _, other := range others {
		_ = other.Signal(syscall.SIGCONT)
	}
	want(t, "the watch", must(watch.Recv()).CancelReason, "rpc error: code = InvalidArgument desc = etcdserver: user name is empty")
}

func TestTheOfficialClientLogsInAgainAfterARestart(t *testing.T) {
	t.Parallel()
	s := server.Start(t, fastHashes)
	enable(t, s.Client(t))
	alice := must(server.NewClient(s.Endpoint, func(config *clientv3.Config) { config.Username, config.Password = "alice", passwordOf("alice") }))
	defer alice.Close()
	first := must(alice.Put(server.Context(t), "a", "1")).Header.Revision
	s.Kill()
	s.Restart(t)
	must(alice.Get(server.Context(t), "a"))
	// A watch of one key must not deliver the keys behind it.
	must(alice.Put(server.Context(t), "a2", "other"))
	must(alice.Put(server.Context(t), "a", "2"))
	events := (<-alice.Watch(server.Context(t), "a", clientv3.WithRev(first+1))).Events
	if len(events) != 1 || string(events[0].Kv.Value) != "2" {
		t.Errorf("the watch delivers %v", events)
	}
}

func TestNoPasswordOrTokenIsWrittenDown(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("etcd's log has the tokens")
	}
	t.Parallel()
	s := server.Start(t, fastHashes, "--log-level=debug", "--warning-apply-duration=1ns", "--warning-unary-request-duration=1ns")
	enable(t, s.Client(t))
	connection := connect(t, s)
	auth, token := pb.NewAuthClient(connection), logIn(t, connection, "root")
	ctx := withToken(server.Context(t), token)
	must(auth.UserChangePassword(ctx, &pb.AuthUserChangePasswordRequest{Name: "alice", Password: "the password of a change"}))
	must(pb.NewKVClient(connection).Put(ctx, &pb.PutRequest{Key: []byte("a key that is written down")}))
	_, err := auth.Authenticate(ctx, &pb.AuthenticateRequest{Name: "alice", Password: "the password of a guess"})
	want(t, "a guess", status.Convert(err).Message(), "etcdserver: authentication failed, invalid user ID or password")
	want(t, "a wrong token", read(t, connection, token+"0"), invalidToken)
	_, err = auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "zero", Password: "the password of\x00zero"})
	want(t, "a zero byte", status.Convert(err).Message(), "regent: the password contains a zero byte: choose another one")
	s.Kill()
	written := map[string][]byte{"log": must(os.ReadFile(s.Process().Log))}
	if err := filepath.WalkDir(s.DataDir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			written["data"] = append(written["data"], must(os.ReadFile(path))...)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	for place, content := range written {
		for text, belongs := range map[string]bool{"a key that is written down": true, "the password of": false, token[:16]: false, "$2a$04$": place == "data"} {
			if bytes.Contains(content, []byte(text)) != belongs {
				t.Errorf("%q in the %s: %v", text, place, !belongs)
			}
		}
	}
}

func TestTheGatewayRefusesACommonNameButHealthNeedsNoUser(t *testing.T) {
	t.Parallel()
	s := server.StartSecure(t, fastHashes)
	enable(t, s.Client(t))
	client := http.Client{Transport: &http.Transport{TLSClientConfig: server.ClientTLS()}}
	defer client.CloseIdleConnections()
	ask := func() string {
		response := must(client.Post(s.Endpoint+"/v3/kv/range", "application/json", strings.NewReader(`{"key":"YQ=="}`)))
		return response.Status + ": " + string(must(io.ReadAll(response.Body)))
	}
	// A spare learns of the users with its next report. Until then, the member refuses the call.
	for end := time.Now().Add(server.CallPatience); s.IsSpare() && strings.Contains(ask(), "user name is empty") && time.Now().Before(end); {
		time.Sleep(50 * time.Millisecond)
	}
	want(t, "the gateway", ask(),
		"400 Bad Request: CommonName of client sending a request against gateway will be ignored and not used as expected\n")
	for _, path := range []string{"/health", "/readyz", "/livez", "/version"} {
		want(t, path, must(client.Get(s.Endpoint+path)).Status, "200 OK")
	}
}
