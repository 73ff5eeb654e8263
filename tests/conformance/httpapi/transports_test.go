package httpapi

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

const streamPatience = 2 * time.Minute

func must[T any](value T, err error) func(t testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func succeed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// duplex is a JSON stream whose client sends and receives at the same time.
type duplex struct {
	send      func(text string) error
	receive   func() ([]byte, error) // io.EOF after an orderly end
	halfClose func() error           // nil if the transport has none
	leave     func()
}

type streamMessage struct {
	Result struct {
		ID, TTL           string
		WatchID           string `json:"watch_id"`
		Created, Canceled bool
		Events            []struct{ Kv struct{ Key, Value []byte } }
	}
	Error struct {
		Code    int
		Message string
	}
}

func (d duplex) next(t testing.TB) (message streamMessage) {
	t.Helper()
	succeed(t, json.Unmarshal(must(d.receive())(t), &message))
	return message
}

func (d duplex) ask(t testing.TB, text string) streamMessage {
	t.Helper()
	succeed(t, d.send(text))
	return d.next(t)
}

func (d duplex) expectEnd(t testing.TB) {
	t.Helper()
	if text, err := d.receive(); err != io.EOF {
		t.Errorf("got %q and %v, want the end of the stream", text, err)
	}
}

// opener starts a stream. The token may be empty.
type opener func(t testing.TB, s *server.Server, path, token string) duplex

// overEachTransport starts a plain and a secure server, and tests each transport that they serve. prepare may be nil.
func overEachTransport(t *testing.T, prepare func(*testing.T, *server.Server), test func(*testing.T, *server.Server, opener)) {
	// With --client-cert-auth and users, the gateway refuses the tests' certificate.
	secure := server.StartProgramSecurely(t, server.Binary(), t.Name()+"/tls", "--client-cert-auth=false")
	for _, s := range []*server.Server{server.Start(t), secure} {
		if prepare != nil {
			prepare(t, s)
		}
		scheme, _, _ := strings.Cut(s.Endpoint, ":")
		run := func(name string, open opener) {
			t.Run(scheme+" "+name, func(t *testing.T) { test(t, s, open) })
		}
		run("WebSocket", openWebSocket)
		run("Expect", openHTTP1("Expect: 100-continue\r\nTransfer-Encoding: chunked"))
		run("close", openHTTP1("Connection: close\r\nTransfer-Encoding: chunked"))
		run("length", openHTTP1("Expect: 100-continue\r\nContent-Length: 999999999"))
		if s == secure {
			run("HTTP2", openHTTP2)
		}
	}
}

func dialWebSocket(t testing.TB, s *server.Server, path string, header http.Header) *websocket.Conn {
	t.Helper()
	// Longer messages are fragmented.
	dialer := websocket.Dialer{TLSClientConfig: server.ClientTLS(), WriteBufferSize: 1000, EnableCompression: true}
	socket, _, err := dialer.DialContext(server.Context(t), "ws"+strings.TrimPrefix(s.Endpoint, "http")+path, header)
	succeed(t, err)
	t.Cleanup(func() { _ = socket.Close() })
	succeed(t, socket.SetReadDeadline(time.Now().Add(streamPatience)))
	counters.Add("http requests", 1)
	return socket
}

func overWebSocket(socket *websocket.Conn) duplex {
	return duplex{
		send: func(text string) error { return socket.WriteMessage(websocket.TextMessage, []byte(text)) },
		receive: func() ([]byte, error) {
			kind, text, err := socket.ReadMessage()
			if websocket.IsCloseError(err, websocket.CloseAbnormalClosure) { // servers send no close frame
				return nil, io.EOF
			}
			if err == nil && (kind != websocket.TextMessage || strings.Contains(string(text), "\n")) {
				err = fmt.Errorf("%q of type %d is not a text without line feeds", text, kind)
			}
			return text, err
		},
		leave: func() { _ = socket.Close() },
	}
}

func openWebSocket(t testing.TB, s *server.Server, path, token string) duplex {
	header := http.Header{}
	if token != "" {
		header.Set("Sec-WebSocket-Protocol", "Bearer, "+token)
	}
	return overWebSocket(dialWebSocket(t, s, path, header))
}

func dialHTTP1(t testing.TB, s *server.Server) net.Conn {
	t.Helper()
	_, address, _ := strings.Cut(s.Endpoint, "://")
	connection := must(net.Dial("tcp", address))(t)
	if server.IsSecure(s.Endpoint) {
		config := server.ClientTLS()
		config.ServerName = "localhost"
		connection = tls.Client(connection, config)
	}
	t.Cleanup(func() { _ = connection.Close() })
	succeed(t, connection.SetDeadline(time.Now().Add(streamPatience)))
	counters.Add("http requests", 1)
	return connection
}

func sendTo(body io.Writer) func(string) error {
	return func(text string) error {
		_, err := io.WriteString(body, text)
		return err
	}
}

// linesOf reads a response, whose head arrives only with its first line.
func linesOf(await func() (*http.Response, error)) func() ([]byte, error) {
	var body *bufio.Reader
	return func() ([]byte, error) {
		if body == nil {
			got, err := await()
			if err != nil {
				return nil, err
			}
			body = bufio.NewReader(got.Body)
		}
		return body.ReadBytes('\n')
	}
}

func openHTTP1(headers string) opener {
	return func(t testing.TB, s *server.Server, path, token string) duplex {
		connection := dialHTTP1(t, s)
		reader := bufio.NewReader(connection)
		if token != "" {
			token = "Authorization: " + token + "\r\n"
		}
		must(fmt.Fprintf(connection, "POST %s HTTP/1.1\r\nHost: localhost\r\n%s%s\r\n\r\n", path, token, headers))(t)
		await := func() (*http.Response, error) { return http.ReadResponse(reader, nil) }
		if strings.Contains(headers, "Expect") {
			equal(t, "the first status", must(await())(t).StatusCode, http.StatusContinue)
		}
		stream := duplex{send: sendTo(connection), receive: linesOf(await), leave: func() { _ = connection.Close() }}
		if strings.Contains(headers, "chunked") {
			stream.send = sendTo(httputil.NewChunkedWriter(connection))
			stream.halfClose = func() error { return sendTo(connection)("0\r\n\r\n") }
		}
		return stream
	}
}

func openHTTP2(t testing.TB, s *server.Server, path, token string) duplex {
	transport := &http.Transport{TLSClientConfig: server.ClientTLS(), Protocols: new(http.Protocols), ExpectContinueTimeout: time.Hour}
	transport.Protocols.SetHTTP2(true)
	ctx, cancel := context.WithTimeout(t.Context(), streamPatience)
	reader, writer := io.Pipe()
	context.AfterFunc(ctx, func() { writer.CloseWithError(ctx.Err()) })
	t.Cleanup(transport.CloseIdleConnections)
	made := must(http.NewRequestWithContext(ctx, "POST", s.Endpoint+path, reader))(t)
	if token != "" {
		made.Header.Set("Authorization", token)
		made.Header.Set("Expect", "100-continue") // so that some streams have it
	}
	await := sync.OnceValues(func() (*http.Response, error) { return transport.RoundTrip(made) })
	go func() { _, _ = await() }()
	counters.Add("http requests", 1)
	return duplex{send: sendTo(writer), receive: linesOf(await), halfClose: writer.Close, leave: cancel}
}
