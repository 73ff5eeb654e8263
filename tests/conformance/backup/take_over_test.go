package backup

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"regent/tests/conformance/server"
)

// effect is what the last requests to an etcd change in total.
type effect int

const (
	nothing        effect = iota
	besideKeys            // leases, alarms, members or the compacted revision
	keys                  // the only effect with which etcd 3.4 saves its consistent index
	authentication        // users_test.go takes it over
)

// The requests follow "grant 1, grant 2, put k1, put k1, put k2 2". One with "!" must fail.
var lastRequests = []struct {
	requests string
	effect   effect
}{
	{"alarms", nothing},
	{"delete k9, if k9, unless k1, !put k1 9, !grant 1, !revoke 9, !compact 99, !future k1, disarm", nothing},
	{"grant 3, revoke 3, alarm, !put k1, !grant 4, disarm", nothing},
	{"users, !authenticate", nothing},
	{"learner, !learner, remove", nothing},
	{"compact 0, !compact 0", besideKeys},
	{"compact 3, !compact 2", besideKeys},
	{"grant 3", besideKeys},
	{"revoke 1", besideKeys},
	{"revoke 1, grant 1 7", besideKeys},
	{"alarm, !put k1", besideKeys},
	{"move", besideKeys},
	{"put k1, alarms", keys},
	{"delete k1", keys},
	{"if k1", keys},
	{"unless k9", keys},
	{"revoke 2", keys},
	{"grant 3, put k3 3, revoke 3", keys},
	{"root, authenticate", authentication},
}

func send(t *testing.T, n *node, requests string) {
	t.Helper()
	for request := range strings.SplitSeq(requests, ", ") {
		words, fails := strings.CutPrefix(request, "!")
		if err := sendOne(t, n, words); (err != nil) != fails {
			t.Fatalf("%s: %v", request, err)
		}
	}
}

func sendOne(t *testing.T, n *node, request string) (err error) {
	var verb, key string
	var first, second int64
	fmt.Sscan(request, &verb, &key, &second)
	fmt.Sscan(key, &first)
	ctx, client := server.Context(t), n.client
	exists := []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(key), ">", 2)}
	switch verb {
	case "put":
		_, err = client.Put(ctx, key, "v", clientv3.WithLease(clientv3.LeaseID(second)))
	case "delete":
		_, err = client.Delete(ctx, key, clientv3.WithPrefix())
	case "if":
		_, err = client.Txn(ctx).Then(clientv3.OpTxn(exists, []clientv3.Op{clientv3.OpPut(key, "w")}, nil)).Commit()
	case "unless":
		_, err = client.Txn(ctx).If(clientv3.Compare(clientv3.Value(key), "=", "v")).Then(clientv3.OpGet(key)).Else(clientv3.OpPut(key, "w")).Commit()
	case "future":
		_, err = client.Txn(ctx).Then(clientv3.OpPut(key, "w"), clientv3.OpGet(key, clientv3.WithRev(99))).Commit()
	case "compact":
		_, err = client.Compact(ctx, first, clientv3.WithCompactPhysical())
	case "grant":
		_, err = pb.NewLeaseClient(client.ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: first, TTL: 3600 + second})
	case "revoke":
		_, err = client.Revoke(ctx, clientv3.LeaseID(first))
	case "alarms", "alarm", "disarm":
		action := pb.AlarmRequest_AlarmAction(slices.Index([]string{"alarms", "alarm", "disarm"}, verb))
		_, err = pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{Action: action, MemberID: 7, Alarm: pb.AlarmType_NOSPACE})
	case "users":
		_, err = client.UserList(ctx)
	case "root":
		must(client.UserAdd(ctx, "root", "password"))
		must(client.RoleAdd(ctx, "root"))
		_, err = client.UserGrantRole(ctx, "root", "root")
	case "authenticate":
		_, err = client.AuthEnable(ctx)
	case "learner":
		_, err = client.MemberAddAsLearner(ctx, []string{n.url(0)})
	case "remove", "move":
		for _, member := range must(client.MemberList(ctx)).Members {
			if verb == "move" {
				_, err = client.MemberUpdate(ctx, member.ID, []string{n.url(0)})
			} else if member.IsLearner {
				_, err = client.MemberRemove(ctx, member.ID)
			}
		}
	default:
		t.Fatalf("unknown request %q", request)
	}
	return err
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func stateWithCluster(t *testing.T, client *clientv3.Client) []string {
	t.Helper()
	lines := state(t, client)
	for _, alarm := range must(client.AlarmList(server.Context(t))).Alarms {
		lines = append(lines, fmt.Sprint("alarm ", alarm.Alarm, alarm.MemberID))
	}
	for _, member := range must(client.MemberList(server.Context(t))).Members {
		lines = append(lines, fmt.Sprint("member ", member.ID, member.PeerURLs))
	}
	return lines
}

// withIndexOf gives a database the consistent index of an older one. Free pages have earlier copies of the row.
func withIndexOf(older, database []byte) []byte {
	name := regexp.MustCompile("consistent_index")
	var indexes [][]byte
	for _, at := range name.FindAllIndex(older, -1) {
		indexes = append(indexes, older[at[1]:at[1]+8])
	}
	database = bytes.Clone(database)
	for _, at := range name.FindAllIndex(database, -1) {
		copy(database[at[1]:], slices.MaxFunc(indexes, bytes.Compare))
	}
	return database
}

// withDatabase returns the node with another directory: etcd's log, and this database.
func (n node) withDatabase(t *testing.T, database []byte) *node {
	t.Helper()
	folder := filepath.Join(t.TempDir(), "data")
	succeed(t, "cp", "--archive", "--sparse=always", n.folder, folder)
	n.folder = folder
	if err := os.WriteFile(n.database(), database, 0o600); err != nil {
		t.Fatal(err)
	}
	return &n
}

func (n *node) database() string { return filepath.Join(n.folder, "member", "snap", "db") }

func (n *node) refusesTakeOver(t *testing.T) {
	t.Helper()
	flags := append(n.membership(), "--listen-client-urls="+n.url(0), "--advertise-client-urls="+n.url(0), "--listen-peer-urls="+n.url(1))
	output, err := exec.CommandContext(server.Context(t), server.Binary(), flags...).CombinedOutput()
	if err == nil || !strings.Contains(string(output), "are only in its log") {
		t.Fatalf("a database without the last writes is not refused: %v, %s", err, output)
	}
	if left := must(os.ReadDir(n.folder)); len(left) != 1 {
		t.Errorf("the refusal leaves %v", left)
	}
}

// Each log is combined with the database from before its last requests, as after a crash, and with the one from after
// them. OTHER_ETCD may name the program of another version.
func TestAnEtcdIsTakenOverExactlyIfItsDatabaseIsComplete(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("moves from etcd to Regent")
	}
	t.Parallel()
	etcd := cmp.Or(os.Getenv("OTHER_ETCD"), server.Tool(t, "etcd"))
	for _, last := range lastRequests {
		t.Run(last.requests, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			n.start(t, etcd)
			send(t, n, "grant 1, grant 2, put k1, put k1, put k2 2")
			n.stop(t)
			before := must(os.ReadFile(n.database()))
			n.start(t, etcd, "--strict-reconfig-check=false")
			send(t, n, last.requests)
			var want []string
			if last.effect != authentication {
				want = stateWithCluster(t, n.client)
			}
			n.stop(t)

			complete := map[string]*node{}
			if crashed := n.withDatabase(t, before); last.effect == nothing {
				complete["after a crash"] = crashed
			} else {
				crashed.refusesTakeOver(t)
			}
			if last.effect < keys {
				complete["as etcd 3.4 stops"] = n.withDatabase(t, withIndexOf(before, must(os.ReadFile(n.database()))))
			}
			if last.effect != authentication {
				complete["after a stop"] = n
			}
			for step, taken := range complete {
				taken.start(t, server.Binary())
				compare(t, step, want, stateWithCluster(t, taken.client))
				taken.stop(t)
			}
		})
	}
}
