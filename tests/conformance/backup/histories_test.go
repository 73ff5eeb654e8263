package backup

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

// change makes one random change. Errors such as "compacted" are a part of the history.
func change(t *testing.T, client *clientv3.Client, random *rand.Rand, leases *[]clientv3.LeaseID) {
	t.Helper()
	ctx := server.Context(t)
	key := func() string { return fmt.Sprint("k", random.Intn(12)) }
	switch random.Intn(12) {
	case 0:
		if granted, err := client.Grant(ctx, 3600); err == nil {
			*leases = append(*leases, granted.ID)
		}
	case 1:
		if len(*leases) > 1 {
			client.Revoke(ctx, (*leases)[0])
			*leases = (*leases)[1:]
		}
	case 2:
		client.Delete(ctx, "k1", clientv3.WithPrefix())
	case 3: // a compaction at a deletion
		if deleted, err := client.Delete(ctx, key()); err == nil {
			client.Compact(ctx, deleted.Header.Revision)
		}
	case 4:
		if got, err := client.Get(ctx, "k"); err == nil && got.Header.Revision > 8 {
			client.Compact(ctx, got.Header.Revision-int64(random.Intn(8)))
		}
	case 5, 6:
		nested := clientv3.OpTxn([]clientv3.Cmp{clientv3.Compare(clientv3.Version(key()), ">", 0)},
			[]clientv3.Op{clientv3.OpDelete("k2"), clientv3.OpPut("k3", "nested")}, []clientv3.Op{clientv3.OpPut("k4", "else")})
		client.Txn(ctx).Then(clientv3.OpPut("k5", "outer"), nested, clientv3.OpPut("k6", "last")).Commit()
	default:
		var options []clientv3.OpOption
		if len(*leases) > 0 && random.Intn(3) == 0 {
			options = append(options, clientv3.WithLease((*leases)[random.Intn(len(*leases))]))
		}
		client.Put(ctx, key(), strings.Repeat("v", random.Intn(9000)), options...)
	}
}

// passCompaction makes sure that the newest revision is not the compacted one. For that one, etcd's HashKV returns the state
// from before the compaction.
func passCompaction(t *testing.T, client *clientv3.Client) {
	t.Helper()
	if _, err := client.Put(server.Context(t), "k0", "last"); err != nil {
		t.Fatal(err)
	}
}

// state describes everything that clients can see: all keys at every revision that is left, and the leases. Each line is
// about one key or lease, and no two lines are equal.
func state(t *testing.T, client *clientv3.Client) []string {
	t.Helper()
	ctx := server.Context(t)
	now, err := client.Get(ctx, "k", clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	hash, err := client.HashKV(ctx, client.Endpoints()[0], now.Header.Revision)
	if err != nil {
		t.Fatal(err)
	}
	lines := []string{fmt.Sprintf("revision %d, compacted %d, hash %d", now.Header.Revision, hash.CompactRevision, hash.Hash)}
	for revision := max(hash.CompactRevision, 1); revision <= now.Header.Revision; revision++ {
		got, err := client.Get(ctx, "k", clientv3.WithPrefix(), clientv3.WithRev(revision))
		if err != nil {
			t.Fatal(err)
		}
		for _, kv := range got.Kvs {
			lines = append(lines, fmt.Sprintf("at revision %d: %s created %d, modified %d, version %d, lease %x, value %d bytes, CRC %08x",
				revision, kv.Key, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease, len(kv.Value), crc32.ChecksumIEEE(kv.Value)))
		}
	}
	leases, err := client.Leases(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, lease := range leases.Leases {
		left, err := client.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys())
		if err != nil {
			t.Fatal(err)
		}
		slices.SortFunc(left.Keys, bytes.Compare) // etcd has no order
		lines = append(lines, fmt.Sprintf("lease %x: TTL %d, keys %q", lease.ID, left.GrantedTTL, left.Keys))
	}
	return lines
}

func compare(t *testing.T, step string, before, after []string) {
	t.Helper()
	if difference := differences(before, after); len(difference) > 0 {
		const shown = 20
		t.Errorf("%s: the state differs in %d lines (-before, +after)\n%s", step, len(difference),
			strings.Join(difference[:min(shown, len(difference))], "\n"))
	}
	counters.Add("states compared", 1)
}

// differences returns the lines that only one of the states has. The order does not count: both servers list leases by
// their expiry, and a restart renews all of them at once.
func differences(before, after []string) (lines []string) {
	for _, line := range before {
		if !slices.Contains(after, line) {
			lines = append(lines, "-"+line)
		}
	}
	for _, line := range after {
		if !slices.Contains(before, line) {
			lines = append(lines, "+"+line)
		}
	}
	return lines
}

func save(t *testing.T, client *clientv3.Client, path string) {
	t.Helper()
	stream, err := client.Snapshot(server.Context(t))
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := io.Copy(file, stream); err != nil {
		t.Fatal(err)
	}
}

// A random history goes from Regent by a snapshot file to etcd, goes on there, returns by the data directory, and by a
// snapshot file of etcd.
func TestHistoriesMoveToEtcdAndBack(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("moves between Regent and etcd")
	}
	t.Parallel()
	runs := 3
	if os.Getenv("CONFORMANCE_TIER") == "full" {
		runs = 500
	}
	etcdutl, etcd := server.Tool(t, "etcdutl"), server.Tool(t, "etcd")
	for seed := range runs {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewSource(int64(seed)))
			var leases []clientv3.LeaseID
			first, second, third := newNode(t), newNode(t), newNode(t)
			snapshot := filepath.Join(t.TempDir(), "snapshot.db")

			first.start(t, server.Binary())
			for range 60 {
				change(t, first.client, random, &leases)
			}
			passCompaction(t, first.client)
			before := state(t, first.client)
			save(t, first.client, snapshot)
			first.stop(t)
			succeed(t, etcdutl, "snapshot", "status", snapshot)
			succeed(t, etcdutl, append([]string{"snapshot", "restore", snapshot}, second.membership()...)...)
			second.start(t, etcd)
			compare(t, "from Regent to etcd", before, state(t, second.client))

			for range 30 {
				change(t, second.client, random, &leases)
			}
			passCompaction(t, second.client)
			before = state(t, second.client)
			save(t, second.client, snapshot)
			second.stop(t)
			second.start(t, server.Binary())
			compare(t, "from etcd's directory to Regent", before, state(t, second.client))
			second.stop(t)

			succeed(t, server.Binary(), append([]string{"restore", snapshot, "--keep-revisions"}, third.membership()...)...)
			third.start(t, server.Binary())
			compare(t, "from etcd's snapshot to Regent", before, state(t, third.client))
			third.stop(t)
		})
	}
}

// Clients that have seen newer revisions than the snapshot's notice that the state is another one.
func TestAfterABumpOldRevisionsAreCompacted(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("tests regent restore")
	}
	t.Parallel()
	old, restored := newNode(t), newNode(t)
	snapshot := filepath.Join(t.TempDir(), "snapshot.db")
	old.start(t, server.Binary())
	old.client.Put(server.Context(t), "k", "saved")
	save(t, old.client, snapshot)
	newer, err := old.client.Put(server.Context(t), "k", "lost")
	if err != nil {
		t.Fatal(err)
	}
	old.stop(t)
	succeed(t, server.Binary(), append([]string{"restore", snapshot, "--bump-revision=1000", "--mark-compacted"}, restored.membership()...)...)
	restored.start(t, server.Binary())
	events := <-restored.client.Watch(server.Context(t), "k", clientv3.WithRev(newer.Header.Revision))
	if events.CompactRevision <= newer.Header.Revision {
		t.Errorf("a watch from a revision that was lost gets %+v", events)
	}
	got, err := restored.client.Get(server.Context(t), "k")
	if err != nil || len(got.Kvs) != 1 || string(got.Kvs[0].Value) != "saved" || got.Header.Revision <= newer.Header.Revision {
		t.Errorf("after the restore: %v %v", got, err)
	}
	restored.stop(t)
}

func TestDifferencesAreTheLinesOfOneState(t *testing.T) {
	got := differences([]string{"revision 3", "a", "lease 1", "lease 2"}, []string{"revision 3", "b", "lease 2", "lease 1"})
	if want := []string{"-a", "+b"}; !slices.Equal(got, want) {
		t.Errorf("%q instead of %q", got, want)
	}
}
