package httpapi

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"regent/tests/conformance/server"
)

func TestWebSocketHandshakes(t *testing.T) {
	s := server.Start(t, "--cors=http://good:80", "--host-whitelist=localhost")
	const valid = "GET /v3/watch HTTP/1.1\r\nHost: localhost\r\nConnection: keep-alive, Upgrade\r\nUpgrade: WebSocket\r\n" +
		"Origin: http://good:80\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
	for _, row := range []struct {
		from, to string
		status   int
	}{
		{"", "", 101}, {"good", "other", 101}, {"HTTP/1.1", "HTTP/1.0", 101}, {"/v3/", "/v3beta/", 101},
		{"GET", "POST", 405}, {": 13", ": 8", 400}, {"dGhl", "", 400}, {"localhost", "other", 421},
		{", Upgrade", "", 501}, {watchPath, "/version", 200},
	} {
		connection := dialHTTP1(t, s)
		succeed(t, sendTo(connection)(strings.Replace(valid, row.from, row.to, 1)))
		got := must(http.ReadResponse(bufio.NewReader(connection), nil))(t)
		equal(t, fmt.Sprint(row), got.StatusCode, row.status)
		succeed(t, connection.Close())
		if row.status == 101 {
			equal(t, "the accepted key", got.Header.Get("Sec-WebSocket-Accept"), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
		}
	}
}

func TestWebSocketTokensComeFromTheCookieOrTheProtocol(t *testing.T) {
	s := server.Start(t)
	token := enableUsers(t, s)
	const protocol = "Sec-Websocket-Protocol"
	for _, row := range []struct {
		header  http.Header
		chosen  string
		allowed bool
	}{
		{http.Header{protocol: {"Bearer," + token}}, "Bearer", true},
		{http.Header{protocol: {"chat, Bearer, " + token}}, "", true},
		{http.Header{protocol: {"Bearer"}}, "Bearer", false},
		{http.Header{"Cookie": {"mytoken=x; token=" + token}}, "", true},
		{http.Header{"Cookie": {`token="` + token + `"`}}, "", true},
		{http.Header{"Cookie": {"token=wrong"}, protocol: {"Bearer, " + token}}, "Bearer", false},
		{http.Header{"Authorization": {token}, "Grpc-Metadata-Token": {token}}, "", false},
	} {
		socket := dialWebSocket(t, s, keepAlivePath, row.header)
		equal(t, fmt.Sprint("protocol of ", row), socket.Subprotocol(), row.chosen)
		stream := overWebSocket(socket)
		equal(t, fmt.Sprint(row), stream.ask(t, `{"ID":"7"}`).Result.ID == "7", row.allowed)
		if !row.allowed {
			stream.expectEnd(t)
		}
	}
}

func expectClose(t testing.TB, socket *websocket.Conn, code int) {
	t.Helper()
	socket.SetCloseHandler(func(int, string) error { return nil })
	if _, _, err := socket.ReadMessage(); !websocket.IsCloseError(err, code) {
		t.Errorf("got %v, want the close code %d", err, code)
	}
	equal(t, "after the close frame", string(must(io.ReadAll(socket.NetConn()))(t)), "")
}

func TestWebSocketFramesOfAllKinds(t *testing.T) {
	socket := dialWebSocket(t, server.Shared(t), keepAlivePath+"?method=PUT", nil) // the method has no effect
	pong := ""
	socket.SetPongHandler(func(text string) error { pong = text; return nil })
	succeed(t, socket.WriteMessage(websocket.PingMessage, []byte("hello")))
	succeed(t, socket.WriteMessage(websocket.TextMessage, nil))
	succeed(t, socket.WriteMessage(websocket.BinaryMessage, []byte(`{"ID":"7"}`)))
	equal(t, "lease", overWebSocket(socket).next(t).Result.ID, "7")
	equal(t, "pong", pong, "hello")
	succeed(t, socket.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseGoingAway, "bye")))
	expectClose(t, socket, websocket.CloseGoingAway)
}

func TestWebSocketFramesNeedAMask(t *testing.T) {
	socket := dialWebSocket(t, server.Shared(t), watchPath, nil)
	succeed(t, sendTo(socket.NetConn())("\x81\x02{}"))
	expectClose(t, socket, websocket.CloseProtocolError)
}

func TestWebSocketsToUnknownPathsGetAnError(t *testing.T) {
	stream := openWebSocket(t, server.Shared(t), "/v3/unknown", "")
	text := string(must(stream.receive())(t))
	equal(t, "message", strings.ReplaceAll(text, ", ", ","), `{"code":5,"message":"Not Found"}`)
	stream.expectEnd(t)
}

func TestWebSocketsToOtherCallsGetAnError(t *testing.T) {
	onlyRegent(t, "etcd never answers")
	for _, path := range []string{"/v3/kv/range", "/v3/election/observe"} {
		stream := openWebSocket(t, server.Shared(t), path, "")
		text := string(must(stream.receive())(t))
		equal(t, text, strings.Contains(text, "use POST for "+path), true)
		stream.expectEnd(t)
	}
}

func TestWebSocketPingsWaitWhileThePongsAreNotRead(t *testing.T) {
	onlyRegent(t, "etcd gives up after a second")
	const perSend = 100
	payload := strings.Repeat("p", 125)
	pings, pongs := strings.Repeat("\x89\xfd\x00\x00\x00\x00"+payload, perSend), strings.Repeat("\x8a\x7d"+payload, perSend)
	connection := dialWebSocket(t, server.Shared(t), watchPath, nil).NetConn()
	got := make([]byte, len(pongs))
	for range sendUntilBlocked(t, 10_000, func() error { return sendTo(connection)(pings) }) {
		must(io.ReadFull(connection, got))(t)
		equal(t, "pongs", string(got) == pongs, true)
	}
}
