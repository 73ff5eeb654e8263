// Package backup moves data between Regent and etcd: by snapshot files, and by starting one on the other's directory.
package backup

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

const patience = 30 * time.Second

func TestMain(m *testing.M) {
	os.Exit(counters.Main(m, "states compared"))
}

// node is a member that can run either program on the same data directory.
type node struct {
	host   string
	ports  []int
	folder string // the data directory
	client *clientv3.Client
	run    *server.Process
}

func newNode(t *testing.T) *node {
	t.Helper()
	host := server.LoopbackHost()
	ports, err := server.FreePorts(host, 2)
	if err != nil {
		t.Fatal(err)
	}
	return &node{host: host, ports: ports, folder: filepath.Join(t.TempDir(), "data")}
}

func (n *node) url(port int) string { return fmt.Sprintf("http://%s:%d", n.host, n.ports[port]) }

// membership are the flags that the server and a restore have in common.
func (n *node) membership() []string {
	return []string{"--name=n", "--data-dir=" + n.folder, "--initial-advertise-peer-urls=" + n.url(1), "--initial-cluster=n=" + n.url(1)}
}

func (n *node) start(t *testing.T, program string, flags ...string) {
	t.Helper()
	log := filepath.Join(server.Artefacts(t.Name()), filepath.Base(program)+".log")
	// The only member need not wait a second for its election.
	flags = append(flags, "--listen-client-urls="+n.url(0), "--advertise-client-urls="+n.url(0), "--listen-peer-urls="+n.url(1),
		"--heartbeat-interval=10", "--election-timeout=100")
	process, err := server.Launch(log, nil, program, append(n.membership(), flags...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(process.Kill)
	n.run = process
	health := "http://" + net.JoinHostPort(n.host, fmt.Sprint(n.ports[0])) + "/health?exclude=NOSPACE"
	for end := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		response, err := http.Get(health)
		if err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				break
			}
		}
		if time.Now().After(end) {
			t.Fatalf("%s does not serve\n%s", program, process.Tail())
		}
	}
	if n.client, err = server.NewClient(n.url(0)); err != nil {
		t.Fatal(err)
	}
}

func (n *node) stop(t *testing.T) {
	t.Helper()
	n.client.Close()
	if !n.run.Terminate(patience) {
		t.Fatal("the server does not stop")
	}
}

func succeed(t *testing.T, program string, arguments ...string) string {
	t.Helper()
	output, err := exec.CommandContext(server.Context(t), program, arguments...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", program, arguments, err, output)
	}
	return string(output)
}
