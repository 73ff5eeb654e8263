package backup

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"regent/tests/conformance/server"
)

func (n *node) as(t *testing.T, user string) *clientv3.Client {
	t.Helper()
	client := must(server.NewClient(n.url(0), func(config *clientv3.Config) { config.Username, config.Password = user, "pässword of "+user }))
	t.Cleanup(func() { client.Close() })
	return client
}

// addUser adds a user who may write the keys that begin with its name.
func addUser(t *testing.T, client *clientv3.Client, name string) {
	t.Helper()
	ctx := server.Context(t)
	must(client.UserAdd(ctx, name, "pässword of "+name))
	must(client.UserAddWithOptions(ctx, name+" by certificate", "", &clientv3.UserAddOptions{NoPassword: true}))
	must(client.RoleAdd(ctx, name))
	must(client.RoleGrantPermission(ctx, name, name, clientv3.GetPrefixRangeEnd(name), clientv3.PermissionType(clientv3.PermWrite)))
	must(client.UserGrantRole(ctx, name, name))
}

// usersOf returns all users and roles, and what each user can do.
func usersOf(t *testing.T, n *node) []string {
	t.Helper()
	ctx, root := server.Context(t), n.as(t, "root")
	_, err := n.client.Get(ctx, "key")
	lines := []string{fmt.Sprint(must(root.AuthStatus(ctx)).AuthRevision, err)}
	for _, role := range must(root.RoleList(ctx)).Roles {
		for _, permission := range must(root.RoleGet(ctx, role)).Perm {
			lines = append(lines, fmt.Sprintf("%s %v %q %q", role, permission.PermType, permission.Key, permission.RangeEnd))
		}
	}
	for _, user := range must(root.UserList(ctx)).Users {
		_, err := root.Authenticate(ctx, user, "pässword of "+user)
		lines = append(lines, fmt.Sprint(user, must(root.UserGet(ctx, user)).Roles, err))
		if !strings.HasSuffix(user, "certificate") {
			client := n.as(t, user)
			must(client.Put(ctx, user+"/key", ""))
			_, err = client.Get(ctx, user+"/key")
			lines = append(lines, fmt.Sprint(err))
		}
	}
	return lines
}

func TestUsersTravelBetweenEtcdAndRegent(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("moves between etcd and Regent")
	}
	t.Parallel()
	const fast = "--bcrypt-cost=4"
	etcd, regent, backups := server.Tool(t, "etcd"), server.Binary(), t.TempDir()
	n := newNode(t)
	n.start(t, etcd, fast)
	addUser(t, n.client, "root")
	must(n.client.AuthEnable(server.Context(t)))
	snapshot := func() string {
		file := filepath.Join(t.TempDir(), "snapshot.db")
		succeed(t, server.Tool(t, "etcdctl"), "--endpoints="+n.url(0), "--user=root:pässword of root", "snapshot", "save", file)
		return file
	}
	restore := func(source string, tool ...string) {
		n.stop(t)
		n = newNode(t)
		succeed(t, tool[0], append(append(tool[1:], source), n.membership()...)...)
	}
	for i, step := range []struct {
		name string
		move func()
	}{
		{"a take-over", func() { n.stop(t); n.start(t, regent, fast, "--backup-dir="+backups, "--backup-interval=0") }},
		{"a backup", func() {
			succeed(t, regent, "backup", "--data-dir="+n.folder)
			restore(backups, regent, "restore")
			n.start(t, regent, fast)
		}},
		{"a snapshot for etcd", func() { restore(snapshot(), server.Tool(t, "etcdutl"), "snapshot", "restore"); n.start(t, etcd, fast) }},
		{"a snapshot of etcd", func() { restore(snapshot(), regent, "restore"); n.start(t, regent, fast) }},
	} {
		addUser(t, n.as(t, "root"), fmt.Sprint("user", i))
		want := usersOf(t, n)
		step.move()
		compare(t, step.name, want, usersOf(t, n))
	}
}
