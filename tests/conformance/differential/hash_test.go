package differential

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// etcd's compaction keeps the tombstones of its revision, and HashKV does not. If nothing else is kept, they hash other rows.
func TestOnlyEtcdChangesTheHashOfAnEmptiedStore(t *testing.T) {
	_, d := startDialogue(t)
	d.all(t, put("key", "1"))
	d.all(t, compact(d.revision), remove("key", ""))
	hash := call("Maintenance/HashKV", &pb.HashKVRequest{Revision: d.revision})
	before := d.all(t, hash)
	after := d.all(t, compact(d.revision), hash)
	if len(compareAnswers(hash, before, after)) == 0 {
		t.Error("etcd repeats its hash, so dialogue.repeats is no longer needed")
	}
	planted := answer{messages: clones(before.messages)}
	planted.messages[0].(*pb.HashKVResponse).Hash++
	if d.judge(hash, planted, after) == nil {
		t.Error("a third hash is accepted")
	}
}
