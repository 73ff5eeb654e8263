package backup

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"regent/tests/conformance/server"
)

// bbolt notices a malformed tree only when it deletes rows. Each large value fills a leaf, and a branch has space for 123
// children, so these sizes end the tree just before, at and after the beginning of a new branch.
func TestARestoredEtcdWritesAndCompactsAtEverySize(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("moves from Regent to etcd")
	}
	t.Parallel()
	etcdutl, etcd := server.Tool(t, "etcdutl"), server.Tool(t, "etcd")
	for _, size := range []int{0, 1, 122, 123, 124, 244, 245, 246} {
		t.Run(fmt.Sprint(size, " keys"), func(t *testing.T) {
			t.Parallel()
			regent, restored := newNode(t), newNode(t)
			regent.start(t, server.Binary(), "--unsafe-no-fsync")
			for key := range size {
				must(regent.client.Put(server.Context(t), fmt.Sprintf("k%03d", key), strings.Repeat("v", 5000)))
			}
			send(t, regent, "put k, put k")
			snapshot := filepath.Join(t.TempDir(), "snapshot.db")
			save(t, regent.client, snapshot)
			succeed(t, etcdutl, append([]string{"snapshot", "restore", snapshot}, restored.membership()...)...)
			restored.start(t, etcd)
			for _, request := range []string{"alarms", "put k000", "delete k1", "delete k"} {
				for _, n := range []*node{regent, restored} {
					send(t, n, request)
					revision := must(n.client.Get(server.Context(t), "k")).Header.Revision
					if _, err := n.client.Compact(server.Context(t), revision, clientv3.WithCompactPhysical()); err != nil {
						t.Fatalf("the compaction after %s: %v\n%s", request, err, n.run.Tail())
					}
					passCompaction(t, n.client)
				}
				compare(t, "compacted after "+request, state(t, regent.client), state(t, restored.client))
			}
			regent.stop(t)
			restored.stop(t)
			succeed(t, etcdutl, "snapshot", "status", restored.database()) // runs bbolt's own check
		})
	}
}
