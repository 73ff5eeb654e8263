// Package auth tests users, roles and tokens, mostly beside the real etcd.
package auth

import (
	"context"
	"os"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

const (
	fastHashes   = "--bcrypt-cost=4"
	invalidToken = "etcdserver: invalid auth token"
)

func TestMain(m *testing.M) {
	os.Exit(counters.Main(m, "answers compared", "refusals compared", "tokens refused"))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func passwordOf(user string) string { return "the password of " + user }

// enable adds root, and alice, who may use the keys that begin with "a".
func enable(t *testing.T, client *clientv3.Client) {
	t.Helper()
	ctx := server.Context(t)
	must(client.RoleAdd(ctx, "a"))
	must(client.RoleGrantPermission(ctx, "a", "a", "b", clientv3.PermissionType(clientv3.PermReadWrite)))
	for _, grant := range [][2]string{{"root", "root"}, {"alice", "a"}} {
		must(client.UserAdd(ctx, grant[0], passwordOf(grant[0])))
		must(client.UserGrantRole(ctx, grant[0], grant[1]))
	}
	must(client.AuthEnable(ctx))
}

// connect returns a connection that does not repeat refused calls, as the official client does.
func connect(t *testing.T, s *server.Server) *grpc.ClientConn {
	connection := must(grpc.NewClient(strings.TrimPrefix(s.Endpoint, "http://"), grpc.WithTransportCredentials(insecure.NewCredentials())))
	t.Cleanup(func() { connection.Close() })
	return connection
}

func logIn(t *testing.T, connection *grpc.ClientConn, user string) string {
	t.Helper()
	return must(pb.NewAuthClient(connection).Authenticate(server.Context(t), &pb.AuthenticateRequest{Name: user, Password: passwordOf(user)})).Token
}

func withToken(ctx context.Context, token string) context.Context {
	if token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, "token", token)
}

// read returns the text of the error with which a read of "a" ends.
func read(t *testing.T, connection *grpc.ClientConn, token string) string {
	t.Helper()
	_, err := pb.NewKVClient(connection).Range(withToken(server.Context(t), token), &pb.RangeRequest{Key: []byte("a")})
	if err != nil {
		counters.Add("tokens refused", 1)
	}
	return status.Convert(err).Message()
}

func want(t *testing.T, what, got, expected string) {
	t.Helper()
	if got != expected {
		t.Errorf("%s: %q, want %q", what, got, expected)
	}
}
