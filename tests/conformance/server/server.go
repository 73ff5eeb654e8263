package server

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"regent/tests/conformance/certificates"
)

const (
	startPatience = 60 * time.Second
	stopPatience  = 20 * time.Second
	// CallPatience is the timeout of a call. It is far longer than any call needs, so that tests pass on busy machines.
	CallPatience = 30 * time.Second
)

// Server is a single member on a loopback address of its own. With a shared address, a client that reconnects while the
// server is down could connect to itself and thereby occupy the server's port.
type Server struct {
	// Endpoint is the client address, in the format of etcd's tools.
	Endpoint string
	// Metrics is the base URL of --listen-metrics-urls.
	Metrics string
	// Peer is the URL advertised to other members.
	Peer string
	// DataDir is deleted when the test ends.
	DataDir string
	// Certificate is the certificate of a secure server, which it uses for clients and members.
	Certificate *certificates.Certificate

	name    string
	program string
	flags   []string
	process *Process
	mayEnd  bool
	// secure means TLS for clients and members, with the flags in tls.
	secure bool
	tls    []string
	// The values of --name and --initial-cluster.
	member, initialCluster string
	// The member behind a spare, and the flags of both; see spare.go.
	behind                  *Process
	behindFlags, spareFlags []string
	behindMetrics           string
}

// Start starts a member that only this test uses. It serves requests when Start returns, and is stopped when the test
// ends.
func Start(t testing.TB, flags ...string) *Server {
	t.Helper()
	server, err := start(t.Name(), "", flags)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.end(t) })
	return server
}

// StartSecure is like Start, but the server uses TLS and requires client certificates.
func StartSecure(t testing.TB, flags ...string) *Server {
	t.Helper()
	return StartProgramSecurely(t, Binary(), t.Name(), flags...)
}

// StartProgramSecurely is like StartSecure for any program. name is the folder of its log.
func StartProgramSecurely(t testing.TB, program, name string, flags ...string) *Server {
	t.Helper()
	server, err := startProgram(program, name, "", true, flags)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.end(t) })
	return server
}

// StartEtcd is like Start, but always starts the real etcd, for comparisons.
func StartEtcd(t testing.TB, flags ...string) *Server {
	t.Helper()
	server, err := startProgram(Tool(t, "etcd"), t.Name()+"/etcd", "", secureByDefault, flags)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.end(t) })
	return server
}

// StartOnUnixSocket is like Start, but clients connect through a unix socket.
func StartOnUnixSocket(t testing.TB, flags ...string) *Server {
	t.Helper()
	folder, err := os.MkdirTemp("", "socket")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(folder) })
	server, err := start(t.Name(), "unix://"+filepath.Join(folder, "s.sock"), flags)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.end(t) })
	return server
}

var shared struct {
	once   sync.Once
	server *Server
	err    error
}

// Shared returns a member that all tests of a package share if they need no server of their own. These tests run one
// after the other and use only keys under their own names. They must not compact the store or change the membership.
func Shared(t testing.TB) *Server {
	t.Helper()
	shared.once.Do(func() { shared.server, shared.err = start("shared", "", nil) })
	if shared.err != nil {
		t.Fatal(shared.err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("server: %s\nlog: %s", shared.server.process.Command, shared.server.process.Log)
		}
	})
	return shared.server
}

// EndShared stops the shared member, if there is one. The package's TestMain calls it.
func EndShared() {
	if shared.server != nil {
		shared.server.Stop()
		os.RemoveAll(shared.server.DataDir)
	}
}

func start(test, endpoint string, flags []string) (*Server, error) {
	return startProgram(Binary(), test, endpoint, secureByDefault, flags)
}

func startProgram(program, test, endpoint string, secure bool, flags []string) (*Server, error) {
	_ = os.Remove(filepath.Join(Artefacts(test), "server.log"))
	var err error
	// Another process can take a free port before the server uses it.
	for range 5 {
		server := &Server{name: test, program: program, flags: flags, Endpoint: endpoint, member: "conformance", secure: secure}
		if err = server.allocate(); err != nil {
			return nil, err
		}
		server.initialCluster = "conformance=" + server.Peer
		if err = server.launch(); err == nil {
			return server, nil
		}
		server.Kill()
		os.RemoveAll(server.DataDir)
		if !strings.Contains(server.process.Tail(), "address already in use") {
			break
		}
	}
	return nil, err
}

func (s *Server) allocate() error {
	host := LoopbackHost()
	ports, err := FreePorts(host, 3)
	if err != nil {
		return err
	}
	scheme := "http"
	if s.secure {
		scheme = "https"
		if s.Certificate, err = ServerCertificate("server-"+host, host); err != nil {
			return err
		}
		s.tls = secureFlags(s.Certificate)
	}
	if s.Endpoint == "" {
		s.Endpoint = fmt.Sprintf("%s://%s:%d", scheme, host, ports[0])
	}
	s.Peer = fmt.Sprintf("%s://%s:%d", scheme, host, ports[1])
	s.Metrics = fmt.Sprintf("http://%s:%d", host, ports[2])
	s.DataDir, err = os.MkdirTemp("", "conformance")
	return err
}

// launch starts the process and waits until it answers a linearizable read.
func (s *Server) launch() error {
	if err := s.spawn(); err != nil {
		return err
	}
	return s.awaitReady()
}

func (s *Server) advertised() string {
	if strings.HasPrefix(s.Endpoint, "unix:") {
		return s.Peer
	}
	return s.Endpoint
}

func (s *Server) spawn() error {
	if throughSpare && s.program == Binary() {
		s.process = &Process{exited: closed(), Log: os.DevNull, Command: s.program}
		return s.spawnBehindSpare()
	}
	arguments := append(s.Membership(),
		"--listen-client-urls="+s.Endpoint,
		"--advertise-client-urls="+s.advertised(),
		"--listen-peer-urls="+s.Peer,
		"--listen-metrics-urls="+s.Metrics,
		"--log-level=warn")
	arguments = slices.Concat(arguments, s.tls, s.flags)
	var err error
	s.process, err = Launch(filepath.Join(Artefacts(s.name), "server.log"), nil, s.program, arguments...)
	if err != nil {
		s.process = &Process{exited: closed(), Log: os.DevNull, Command: s.program}
	}
	return err
}

// Membership returns the flags that restoring a snapshot needs as well.
func (s *Server) Membership() []string {
	return []string{"--name=" + s.member, "--data-dir=" + filepath.Join(s.DataDir, "data"), "--initial-advertise-peer-urls=" + s.Peer,
		"--initial-cluster=" + s.initialCluster}
}

func (s *Server) awaitReady() error {
	client, err := NewClient(s.Endpoint)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), startPatience)
	defer cancel()
	go func() {
		select {
		case <-s.process.Exited():
			cancel()
		case <-ctx.Done():
		}
	}()
	for {
		attempt, done := context.WithTimeout(ctx, 5*time.Second)
		_, err := client.Get(attempt, "health")
		if err == nil && filepath.Base(s.program) == "etcd" {
			err = checkClusterVersion(attempt, client)
		}
		done()
		if err == nil || errors.Is(err, rpctypes.ErrUserEmpty) {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the server does not answer: %w\n%s\n%s", err, s.process.Command, s.process.Tail())
		}
	}
}

// checkClusterVersion fails in the moment after its first start in which etcd serves, but has no cluster version yet.
func checkClusterVersion(ctx context.Context, client *clientv3.Client) error {
	if _, err := client.Downgrade(ctx, clientv3.DowngradeValidate, "3.6"); errors.Is(err, rpctypes.ErrClusterVersionUnavailable) {
		return err
	}
	return nil
}

// Kill kills the server, like a crash.
func (s *Server) Kill() {
	if s.behind != nil {
		s.behind.Kill()
	}
	s.process.Kill()
}

// Stop stops the server with SIGTERM and reports whether it exited in time.
func (s *Server) Stop() bool {
	inTime := s.behind == nil || s.behind.Terminate(stopPatience)
	return s.process.Terminate(stopPatience) && inTime
}

// Restart starts the server again with the same data, ports and flags, and waits until it serves requests.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	if err := s.launch(); err != nil {
		t.Fatal(err)
	}
}

// RestartAs is like Restart, but starts another program.
func (s *Server) RestartAs(t testing.TB, program string) {
	t.Helper()
	s.program = program
	s.Restart(t)
}

// MayHaveEnded tells the cleanup that the server may have exited because of the test.
func (s *Server) MayHaveEnded() { s.mayEnd = true }

// Process returns the process of the running server.
func (s *Server) Process() *Process { return s.process }

func (s *Server) end(t testing.TB) {
	select {
	case <-s.process.Exited():
		if code := s.process.ExitCode(); code > 0 && !s.mayEnd {
			t.Errorf("the server ended by itself with exit code %d\n%s", code, s.process.Tail())
		}
	default:
	}
	s.Kill()
	os.RemoveAll(s.DataDir)
	if t.Failed() {
		t.Logf("server: %s\nlog: %s", s.process.Command, s.process.Log)
	}
}

// Client returns an official client, which is closed when the test ends.
func (s *Server) Client(t testing.TB) *clientv3.Client {
	t.Helper()
	return clientOf(t, s.Endpoint)
}

// Context returns a context with the timeout CallPatience, for calls that should return soon.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeoutCause(t.Context(), CallPatience, errors.New("no answer in time"))
	t.Cleanup(cancel)
	return ctx
}

// LoopbackHost returns an address of 127.0.0.0/8 that is unlikely to be in use.
func LoopbackHost() string {
	return fmt.Sprintf("127.%d.%d.%d", 16+rand.IntN(200), rand.IntN(256), 1+rand.IntN(254))
}

// Below the ports of the Python suites, and below those that the kernel gives to clients and to listeners on port 0.
const firstPort, portCount = 12000, 10000

var (
	portOffset = rand.IntN(portCount)
	portTurns  atomic.Int64
)

// FreePorts returns ports that are free at the moment. They are handed out in turn, so a server that is down keeps its own.
func FreePorts(host string, count int) ([]int, error) {
	var ports []int
	for failures := 0; len(ports) < count; {
		port := firstPort + (portOffset+int(portTurns.Add(1)))%portCount
		listener, err := net.Listen("tcp", fmt.Sprintf("%s:%d", host, port))
		if err == nil {
			listener.Close()
			ports = append(ports, port)
		} else if failures++; failures > 100 {
			return nil, err
		}
	}
	return ports, nil
}

func closed() chan struct{} {
	channel := make(chan struct{})
	close(channel)
	return channel
}
