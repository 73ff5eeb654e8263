package sidebyside

import (
	"os"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"regent/tests/conformance/server"
)

func TestSlowRequestsAreLoggedWithTheirTraceID(t *testing.T) {
	server.NotThroughSpare(t, "it reads the member's log")
	if !server.IsRegent() {
		t.Skip("etcd sends its traces to a collector")
	}
	s := server.Start(t, "--warning-unary-request-duration=1ns", "--enable-distributed-tracing", "--distributed-tracing-sampling-rate=100")
	if log := string(must(os.ReadFile(s.Process().Log))(t)); !strings.Contains(log, "Regent sends no traces") {
		t.Errorf("the log has no warning:\n%s", log)
	}
	const id = "0123456789abcdef0123456789abcdef"
	client := pb.NewKVClient(s.Connection(t))
	for header, want := range map[string]any{
		"00-" + id + "-0123456789abcdef-01":       id,
		"00-" + id[1:] + "-0123456789abcdef-01":   nil,
		"00-\"" + id[1:] + "-0123456789abcdef-01": nil,
		"00": nil,
	} {
		_, offset := slowLines(t, s, client, 0)
		must(client.Range(metadata.AppendToOutgoingContext(server.Context(t), "traceparent", header), &pb.RangeRequest{Key: []byte("k")}))(t)
		if lines, _ := slowLines(t, s, client, offset); len(lines) == 0 || lines[len(lines)-1]["trace id"] != want {
			t.Errorf("%s gives %v", header, lines)
		}
	}
}
