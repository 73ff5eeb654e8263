package differential

import (
	"fmt"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"regent/tests/conformance/counters"
)

// dialogue sends the same requests to both servers and stops at the first unexplained difference.
type dialogue struct {
	connections [2]*grpc.ClientConn
	coverage    *fieldCoverage
	samples     map[string][]sample
	revision    int64
	compacted   int64
	requests    int
	// letExpire means that short leases may expire instead of being revoked at once. Nothing may be written while one
	// expires.
	letExpire bool
	// hashes are the latest HashKV answers that were equal. If a compaction follows at the revision of one of them, both
	// servers remember that hash for as many compactions, or until a restart. ofCompactions has nil for the others.
	hashes, ofCompactions []*pb.HashKVResponse
}

const hashesRemembered = 10

// sample is a request with its answer, equal on both servers. The canaries plant changes in it.
type sample struct {
	request request
	answer  answer
}

func newDialogue(connections [2]*grpc.ClientConn, coverage *fieldCoverage) *dialogue {
	return &dialogue{connections: connections, coverage: coverage, samples: map[string][]sample{}, revision: 1}
}

// ask sends the request to both servers and compares the answers. It returns etcd's answer.
func (d *dialogue) ask(r request) (answer, error) {
	var answers [2]answer
	var group sync.WaitGroup
	for side := range answers {
		group.Go(func() { answers[side] = send(d.connections[side], r) })
	}
	group.Wait()
	d.requests++
	counters.Add("requests compared", 1)
	for _, message := range r.messages {
		d.coverage.record(message)
	}
	if err := d.judge(r, answers[tested], answers[etcd]); err != nil {
		return answers[etcd], fmt.Errorf("request %d, %v: %w", d.requests, r, err)
	}
	if isAnonymous(r) && answers[etcd].err == nil {
		return answers[etcd], d.revokeAnonymous(answers)
	}
	return answers[etcd], d.learn(r, answers[etcd])
}

// revokeAnonymous revokes a lease for which each server has chosen its own ID.
func (d *dialogue) revokeAnonymous(granted [2]answer) error {
	var revoked [2]answer
	for side := range revoked {
		id := granted[side].messages[0].(*pb.LeaseGrantResponse).ID
		revoked[side] = send(d.connections[side], call("Lease/LeaseRevoke", &pb.LeaseRevokeRequest{ID: id}))
	}
	counters.Add("leases with an id of the server's", 1)
	return d.judge(call("Lease/LeaseRevoke", &pb.LeaseRevokeRequest{}), revoked[tested], revoked[etcd])
}

func (d *dialogue) judge(r request, got, want answer) error {
	counters.Add(r.method, 1)
	if want.err != nil {
		counters.Add("error "+status.Code(want.err).String(), 1)
		counters.Add("errors compared", 1)
	}
	problems := compareAnswers(r, got, want)
	if len(problems) == 0 {
		d.keep(r, want)
		d.rememberHash(r, want)
		return nil
	}
	if before := d.earlierHash(r, want); before == nil && explain(r, got, want) != nil || d.repeats(before, r, got, want) {
		return nil
	}
	return fmt.Errorf("\n  %s\n  answer %v\n  etcd   %v", join(problems), describe(got), describe(want))
}

func (d *dialogue) rememberHash(r request, a answer) {
	if r.method != "Maintenance/HashKV" || a.err != nil {
		return
	}
	d.hashes = append(d.hashes, a.messages[0].(*pb.HashKVResponse))
	d.hashes = d.hashes[max(0, len(d.hashes)-hashesRemembered):]
}

// earlierHash returns what both servers have answered for the same revisions before, or nil. The tested one must repeat it.
func (d *dialogue) earlierHash(r request, a answer) *pb.HashKVResponse {
	if r.method != "Maintenance/HashKV" || a.err != nil {
		return nil
	}
	now := a.messages[0].(*pb.HashKVResponse)
	return findHash(slices.Concat(d.hashes, d.ofCompactions), now.HashRevision, now.CompactRevision)
}

// findHash returns nil if there is none. Before the first compaction, the compacted revision is either -1 or 0.
func findHash(hashes []*pb.HashKVResponse, revision, compacted int64) *pb.HashKVResponse {
	for _, one := range hashes {
		if one != nil && one.HashRevision == revision && max(one.CompactRevision, 0) == max(compacted, 0) && revision > 0 {
			return one
		}
	}
	return nil
}

// repeats reports whether the tested server keeps to the earlier hash, which etcd has replaced with that of its compaction.
// These two differ at a revision that deletes the last key (difference 2).
func (d *dialogue) repeats(before *pb.HashKVResponse, r request, got, want answer) bool {
	if before == nil || before.HashRevision > d.compacted {
		return false
	}
	want.messages = clones(want.messages)
	want.messages[0].(*pb.HashKVResponse).Hash = before.Hash
	return len(compareAnswers(r, got, want)) == 0
}

// keep stores the first answers of each method as samples, and some of the later ones. Large answers would slow the
// canaries down.
func (d *dialogue) keep(r request, a answer) {
	const first, most, every, bytesMax = 5, 12, 37, 1000
	size := 0
	for _, message := range a.messages {
		size += proto.Size(message)
	}
	if list := d.samples[r.method]; size <= bytesMax && (len(list) < first || d.requests%every == 0 && len(list) < most) {
		d.samples[r.method] = append(list, sample{r, a})
	}
}

func describe(a answer) string {
	text := fmt.Sprintf("%v %v", a.messages, a.err)
	if len(text) > 1500 {
		return text[:1500] + "…"
	}
	return text
}

func join(problems []string) string {
	const shown = 8
	text := ""
	for i, problem := range problems {
		if i == shown {
			return text + fmt.Sprintf("and %d more", len(problems)-shown)
		}
		if i > 0 {
			text += "\n  "
		}
		text += problem
	}
	return text
}

// learn tracks the history, and reverts changes that would make the two servers diverge.
func (d *dialogue) learn(r request, a answer) error {
	for _, message := range a.messages {
		header := headerOf(message)
		if header == nil || header.Revision == 0 {
			continue
		}
		if header.Revision < d.revision && r.method != "Lease/LeaseKeepAlive" {
			return fmt.Errorf("request %d, %v: the revision goes back from %d to %d", d.requests, r, d.revision, header.Revision)
		}
		d.revision = max(d.revision, header.Revision)
	}
	if a.err != nil {
		return nil
	}
	switch asked := r.messages[0].(type) {
	case *pb.CompactionRequest:
		d.ofCompactions = append(d.ofCompactions, findHash(d.hashes, asked.Revision, d.compacted))
		d.ofCompactions = d.ofCompactions[max(0, len(d.ofCompactions)-hashesRemembered):]
		d.compacted = asked.Revision
		counters.Add("compactions", 1)
		if !asked.Physical {
			// As long as etcd deletes the old versions, its hash of a store without keys depends on how far it is. It
			// refuses the same compaction once more, but only after the first one is complete.
			send(d.connections[etcd], call("KV/Compact", &pb.CompactionRequest{Revision: asked.Revision, Physical: true}))
		}
	case *pb.LeaseGrantRequest:
		granted := a.messages[0].(*pb.LeaseGrantResponse)
		if granted.TTL >= longLease || d.letExpire {
			return nil
		}
		_, err := d.ask(call("Lease/LeaseRevoke", &pb.LeaseRevokeRequest{ID: granted.ID}))
		return err
	case *pb.AlarmRequest:
		switch {
		case asked.Action != pb.AlarmRequest_ACTIVATE || asked.Alarm == pb.AlarmType_NONE:
		case pb.AlarmType_name[int32(asked.Alarm)] == "": // accepted only by etcd
			undo := &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: asked.MemberID, Alarm: asked.Alarm}
			return send(d.connections[etcd], call("Maintenance/Alarm", undo)).err
		default:
			return d.underAlarm(asked)
		}
	}
	return nil
}

// underAlarm sends requests that an alarm forbids and others that it allows, and then disarms the alarm.
func (d *dialogue) underAlarm(raised *pb.AlarmRequest) error {
	counters.Add("alarms raised", 1)
	requests := []request{
		call("KV/Put", putOf("alarm", "1")),
		call("KV/Txn", then(putOp(putOf("alarm", "2")), rangeOp(&pb.RangeRequest{Key: []byte("alarm")}))),
		call("KV/Txn", then(deleteOp(deleteOf("alarm", "")))),
		call("KV/Txn", then(txnOp(then(rangeOp(&pb.RangeRequest{Key: []byte("alarm")}))))),
		call("KV/Range", &pb.RangeRequest{Key: []byte("key/"), RangeEnd: []byte("key0"), Limit: 3}),
		call("KV/DeleteRange", deleteOf("alarm", "")),
		call("Lease/LeaseGrant", &pb.LeaseGrantRequest{ID: 11, TTL: longLease}),
		call("Lease/LeaseRevoke", &pb.LeaseRevokeRequest{ID: 11}),
		call("KV/Compact", &pb.CompactionRequest{Revision: d.compacted}),
		call("Maintenance/Alarm", &pb.AlarmRequest{}),
		call("Maintenance/Status", &pb.StatusRequest{}),
		call("Maintenance/Alarm", &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: raised.MemberID, Alarm: raised.Alarm}),
	}
	for _, r := range requests {
		if _, err := d.ask(r); err != nil {
			return err
		}
	}
	return nil
}
