package auth

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
)

var (
	users = []string{"root", "u1", "u2", "u3", "u4", "u5"}
	roles = []string{"r1", "r2", "r3", "r4"}
	keys  = []string{"a", "a\x00", "a/", "a0", "b", "b/", "c", "c0", "d"}
	locks = []string{"a", "b", "c"}
)

// request is a call of any method. Of a stream, only the first response counts.
type request struct {
	method  string
	message proto.Message
}

// untyped encodes a message of the services Lock and Election, whose generated code is part of etcd's server. The fields
// are numbered from 1.
func untyped(fields ...any) proto.Message {
	var wire []byte
	for i, field := range fields {
		number := protowire.Number(i + 1)
		switch value := field.(type) {
		case string:
			wire = protowire.AppendString(protowire.AppendTag(wire, number, protowire.BytesType), value)
		case int64:
			wire = protowire.AppendVarint(protowire.AppendTag(wire, number, protowire.VarintType), uint64(value))
		case proto.Message:
			wire = protowire.AppendBytes(protowire.AppendTag(wire, number, protowire.BytesType), must(proto.Marshal(value)))
		}
	}
	message := &emptypb.Empty{}
	message.ProtoReflect().SetUnknown(wire)
	return message
}

type generator struct {
	*rand.Rand
	enabled   bool
	passwords map[string]string
	leader    proto.Message // the key of the last successful campaign
}

func (g *generator) oneIn(n int) bool             { return g.IntN(n) == 0 }
func (g *generator) pick(choices []string) string { return choices[g.IntN(len(choices))] }
func (g *generator) key() []byte                  { return []byte(g.pick(keys)) }
func (g *generator) lease() int64                 { return 1 + g.Int64N(4) }

func (g *generator) rangeEnd() []byte {
	switch g.IntN(6) {
	case 0:
		return []byte{0}
	case 1, 2:
		return g.key()
	}
	return nil
}

// keyRange is never empty, because etcd's decision on an empty range depends on the shape of its interval tree.
func (g *generator) keyRange() (key, end []byte) {
	for key, end = g.key(), g.rangeEnd(); len(end) > 0 && end[0] != 0 && string(end) <= string(key); {
		end = g.rangeEnd()
	}
	return key, end
}

// name returns a user or role to change. While authentication is disabled, root could be lost for good.
func (g *generator) name(usual []string) string {
	if !g.oneIn(8) {
		return g.pick(usual)
	}
	if g.enabled && g.oneIn(2) {
		return "root"
	}
	return g.pick([]string{"", "unknown"})
}

func (g *generator) user() string { return g.name(users[1:]) }
func (g *generator) role() string { return g.name(roles) }

func (g *generator) put() *pb.PutRequest {
	put := &pb.PutRequest{Key: g.key(), Value: []byte(fmt.Sprint(g.IntN(9))), PrevKv: g.oneIn(3)}
	if g.oneIn(2) {
		put.Lease = g.lease()
	}
	return put
}

func (g *generator) read() *pb.RangeRequest {
	key, end := g.keyRange()
	return &pb.RangeRequest{Key: key, RangeEnd: end, Serializable: g.oneIn(3), CountOnly: g.oneIn(5)}
}

func (g *generator) erase() *pb.DeleteRangeRequest {
	key, end := g.keyRange()
	return &pb.DeleteRangeRequest{Key: key, RangeEnd: end, PrevKv: g.oneIn(2)}
}

func (g *generator) operations(depth int) []*pb.RequestOp {
	var operation pb.RequestOp
	switch g.IntN(6) {
	case 0:
		operation.Request = &pb.RequestOp_RequestRange{RequestRange: g.read()}
	case 1:
		operation.Request = &pb.RequestOp_RequestPut{RequestPut: g.put()}
	case 2:
		operation.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: g.erase()}
	case 3:
		if depth == 2 {
			return nil
		}
		operation.Request = &pb.RequestOp_RequestTxn{RequestTxn: g.txn(depth + 1)}
	default:
		return nil
	}
	return []*pb.RequestOp{&operation}
}

func (g *generator) txn(depth int) *pb.TxnRequest {
	txn := &pb.TxnRequest{Success: g.operations(depth), Failure: g.operations(depth)}
	if g.oneIn(2) {
		key, end := g.keyRange()
		txn.Compare = []*pb.Compare{{Key: key, RangeEnd: end, Target: pb.Compare_VERSION, Result: pb.Compare_GREATER,
			TargetUnion: &pb.Compare_Version{Version: 0}}}
	}
	return txn
}

func (g *generator) keyRequest() request {
	switch g.IntN(11) {
	case 0:
		return request{"etcdserverpb.KV/Range", g.read()}
	case 1:
		return request{"etcdserverpb.KV/RangeStream", g.read()}
	case 2, 3, 4:
		return request{"etcdserverpb.KV/Put", g.put()}
	case 5:
		return request{"etcdserverpb.KV/DeleteRange", g.erase()}
	case 6:
		key, end := g.keyRange()
		create := &pb.WatchCreateRequest{Key: key, RangeEnd: end}
		return request{"etcdserverpb.Watch/Watch", &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}}
	}
	return request{"etcdserverpb.KV/Txn", g.txn(0)}
}

func (g *generator) anyOf(service string, requests ...request) request {
	chosen := requests[g.IntN(len(requests))]
	return request{service + chosen.method, chosen.message}
}

func (g *generator) leaseRequest() request {
	grant := request{"LeaseGrant", &pb.LeaseGrantRequest{ID: g.lease(), TTL: 3600}}
	return g.anyOf("etcdserverpb.Lease/", grant, grant,
		request{"LeaseRevoke", &pb.LeaseRevokeRequest{ID: g.lease()}},
		request{"LeaseKeepAlive", &pb.LeaseKeepAliveRequest{ID: g.lease()}},
		request{"LeaseTimeToLive", &pb.LeaseTimeToLiveRequest{ID: g.lease(), Keys: !g.oneIn(4)}},
		request{"LeaseLeases", &pb.LeaseLeasesRequest{}})
}

func (g *generator) lockRequest() request {
	name := g.pick(locks)
	return g.anyOf("v3",
		request{"lockpb.Lock/Lock", untyped(name, g.lease())},
		request{"lockpb.Lock/Unlock", untyped(g.pick(append([]string{""}, keys...)))},
		request{"electionpb.Election/Campaign", untyped(name, g.lease(), "first")},
		request{"electionpb.Election/Proclaim", untyped(g.leader, "again")},
		request{"electionpb.Election/Leader", untyped(name)},
		request{"electionpb.Election/Observe", untyped(name)},
		request{"electionpb.Election/Resign", untyped(g.leader)})
}

// These change nothing, even for root.
func (g *generator) operatorRequest() request {
	if g.oneIn(15) {
		return request{"grpc.health.v1.Health/Check", &grpc_health_v1.HealthCheckRequest{}}
	}
	return g.anyOf("etcdserverpb.",
		request{"KV/Compact", &pb.CompactionRequest{Revision: 1}},
		request{"Cluster/MemberList", &pb.MemberListRequest{Linearizable: g.oneIn(2)}},
		request{"Cluster/MemberAdd", &pb.MemberAddRequest{IsLearner: true}}, // each side adds its own URL
		request{"Cluster/MemberRemove", &pb.MemberRemoveRequest{ID: 7}},
		request{"Cluster/MemberUpdate", &pb.MemberUpdateRequest{ID: 7, PeerURLs: []string{"http://127.0.0.1:1"}}},
		request{"Cluster/MemberPromote", &pb.MemberPromoteRequest{ID: 7}},
		request{"Maintenance/Status", &pb.StatusRequest{}},
		request{"Maintenance/Alarm", &pb.AlarmRequest{}},
		request{"Maintenance/Alarm", &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, Alarm: pb.AlarmType_NOSPACE}},
		request{"Maintenance/Defragment", &pb.DefragmentRequest{}},
		request{"Maintenance/Hash", &pb.HashRequest{}},
		request{"Maintenance/HashKV", &pb.HashKVRequest{}},
		request{"Maintenance/Snapshot", &pb.SnapshotRequest{}},
		request{"Maintenance/MoveLeader", &pb.MoveLeaderRequest{TargetID: 7}},
		request{"Maintenance/Downgrade", &pb.DowngradeRequest{Version: "3.6"}})
}

func (g *generator) authRead() request {
	user := g.pick(append([]string{"", "unknown"}, users...))
	return g.anyOf("etcdserverpb.Auth/",
		request{"AuthStatus", &pb.AuthStatusRequest{}},
		request{"Authenticate", &pb.AuthenticateRequest{Name: user, Password: g.pick([]string{"", "wrong", g.passwords[user]})}},
		request{"UserGet", &pb.AuthUserGetRequest{Name: user}},
		request{"UserList", &pb.AuthUserListRequest{}},
		request{"RoleGet", &pb.AuthRoleGetRequest{Role: g.role()}},
		request{"RoleList", &pb.AuthRoleListRequest{}})
}

func (g *generator) password() string {
	if g.oneIn(12) {
		return g.pick([]string{"", fmt.Sprintf("%072d", 7), fmt.Sprintf("%073d", 7), "pässwörd ✓"})
	}
	return fmt.Sprint("secret ", g.IntN(1000))
}

func (g *generator) authChange() request {
	grant := request{"RoleGrantPermission", &pb.AuthRoleGrantPermissionRequest{Name: g.role(),
		Perm: &authpb.Permission{PermType: authpb.Permission_Type(g.IntN(3)), Key: g.key(), RangeEnd: g.rangeEnd()}}}
	revoke := request{"RoleRevokePermission", &pb.AuthRoleRevokePermissionRequest{Role: g.role(), Key: g.key(), RangeEnd: g.rangeEnd()}}
	addUser := request{"UserAdd", &pb.AuthUserAddRequest{Name: g.user(), Password: g.password(), Options: &authpb.UserAddOptions{NoPassword: g.oneIn(12)}}}
	addRole := request{"RoleAdd", &pb.AuthRoleAddRequest{Name: g.role()}}
	give := request{"UserGrantRole", &pb.AuthUserGrantRoleRequest{User: g.user(), Role: g.role()}}
	take := request{"UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: g.user(), Role: g.role()}}
	change := request{"UserChangePassword", &pb.AuthUserChangePasswordRequest{Name: g.pick(users[1:]), Password: g.password()}}
	if !g.oneIn(4) {
		return g.anyOf("etcdserverpb.Auth/", grant, grant, grant, revoke, addUser, addRole, give, give, take)
	}
	hashed := g.pick([]string{"no base64", base64.StdEncoding.EncodeToString([]byte("no hash"))})
	return g.anyOf("etcdserverpb.Auth/", change,
		request{"UserChangePassword", &pb.AuthUserChangePasswordRequest{Name: g.pick(users[1:]), HashedPassword: hashed}},
		request{"UserDelete", &pb.AuthUserDeleteRequest{Name: g.user()}},
		request{"RoleDelete", &pb.AuthRoleDeleteRequest{Role: g.role()}},
		request{"RoleGrantPermission", &pb.AuthRoleGrantPermissionRequest{Name: g.role()}},
		request{"AuthEnable", &pb.AuthEnableRequest{}},
		request{"AuthDisable", &pb.AuthDisableRequest{}})
}

// next returns a caller and a request. Besides the users, there are callers without credentials and with wrong ones.
func (g *generator) next() (string, request) {
	caller := g.pick(users)
	if g.oneIn(10) {
		caller = g.pick([]string{nobody, nobody, impostor})
	}
	switch choice := g.IntN(100); {
	case !g.enabled && choice < 20:
		return caller, request{"etcdserverpb.Auth/AuthEnable", &pb.AuthEnableRequest{}}
	case choice < 46:
		return caller, g.keyRequest()
	case choice < 62:
		return caller, g.leaseRequest()
	case choice < 71:
		return caller, g.lockRequest()
	case choice < 79:
		return caller, g.operatorRequest()
	case choice < 87:
		return caller, g.authRead()
	case choice < 91:
		return caller, g.authChange()
	}
	return "root", g.authChange()
}
