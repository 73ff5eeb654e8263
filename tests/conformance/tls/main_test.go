// Package tls tests TLS for clients. Where servers must accept and refuse the same clients, the real etcd runs beside
// the server under test.
package tls

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

func TestMain(m *testing.M) {
	os.Exit(counters.Main(m, "handshakes accepted", "handshakes refused", "curl requests", "certificates replaced", "silent connections",
		"events beside large reads", "clients at once", "chains dialled"))
}

const handshakePatience = 10 * time.Second

// scaled returns the size of a test: the first for continuous integration, the second for --tier full.
func scaled(ci, full int) int {
	if isFull() {
		return full
	}
	return ci
}

func isFull() bool { return os.Getenv("CONFORMANCE_TIER") == "full" }

// must returns the result of a call that has to succeed.
func must[T any](value T, err error) func(t testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

// dial connects to an endpoint, without TLS.
func dial(endpoint string) (net.Conn, error) {
	scheme, address, _ := strings.Cut(endpoint, "://")
	network := "tcp"
	if strings.HasPrefix(scheme, "unix") {
		network = "unix"
	}
	return net.DialTimeout(network, address, handshakePatience)
}

// trusting returns the configuration of a client with the tests' certificate. It expects a certificate for localhost,
// which all servers of the tests have.
func trusting() *tls.Config {
	config := server.ClientTLS()
	config.ServerName = "localhost"
	return config
}

// connect opens a connection and uses it for one exchange. Only this shows that the server has accepted the client: with
// TLS 1.3, the handshake of the client ends before the server has seen its certificate. An HTTP/2 connection exchanges
// the settings, which works for gRPC as well; otherwise the client requests /health.
func connect(endpoint string, config *tls.Config) (*tls.Conn, string, error) {
	raw, err := dial(endpoint)
	if err != nil {
		return nil, "", err
	}
	_ = raw.SetDeadline(time.Now().Add(handshakePatience))
	connection := tls.Client(raw, config)
	answer, err := exchange(connection)
	if err != nil {
		connection.Close()
		return nil, "", err
	}
	_ = raw.SetDeadline(time.Time{})
	return connection, answer, nil
}

func exchange(connection *tls.Conn) (string, error) {
	if err := connection.Handshake(); err != nil {
		return "", err
	}
	protocol := connection.ConnectionState().NegotiatedProtocol
	if protocol == "h2" {
		const preface, settings = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "\x00\x00\x00\x04\x00\x00\x00\x00\x00"
		frame := make([]byte, len(settings))
		if _, err := io.WriteString(connection, preface+settings); err != nil {
			return "", err
		}
		if _, err := io.ReadFull(connection, frame); err != nil {
			return "", err
		}
		if frame[3] != settings[3] {
			return "", fmt.Errorf("the first frame has the type %d", frame[3])
		}
		return "HTTP/2", nil
	}
	if _, err := io.WriteString(connection, "GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
		return "", err
	}
	line, err := bufio.NewReader(connection).ReadString('\n')
	if err != nil {
		return "", err
	}
	if !strings.HasPrefix(line, "HTTP/1.1 200") {
		return "", errors.New(strings.TrimSpace(line))
	}
	return strings.TrimSpace("HTTP/1.1 " + protocol), nil
}
