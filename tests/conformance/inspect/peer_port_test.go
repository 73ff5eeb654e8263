package inspect

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"regent/tests/conformance/server"
)

// frame returns a frame of the protocol between members, see server/transport/peer/frame.h.
func frame(kind byte, payload []byte) []byte {
	size := binary.LittleEndian.AppendUint32(nil, uint32(1+len(payload)))
	body := append([]byte{kind}, payload...)
	table := crc32.MakeTable(crc32.Castagnoli)
	checksum := crc32.Update(crc32.Checksum(size, table), table, body)
	return append(binary.LittleEndian.AppendUint32(size, checksum), body...)
}

// hello returns the hello of an unknown member, see server/transport/peer/hello.h.
func hello(cluster, to uint64) []byte {
	text := append([]byte("REGENT PEER\n"), 2, 0, 2, 0, 1)
	for _, number := range []uint64{cluster, 77, to} {
		text = binary.LittleEndian.AppendUint64(text, number)
	}
	text = binary.LittleEndian.AppendUint64(append(text, 0), 0) // no URLs, and no incarnation
	// The server refuses members that cannot read its command format, which rises soon after its start.
	text = append(text, math.MaxUint8)
	return frame(1, append(text, make([]byte, 3*8)...)) // no last index, process or origin
}

// A member that adopts the term 2^64 - 1 could never win another election.
func TestATermThatNobodyCountedIsNotAdopted(t *testing.T) {
	s := server.Start(t)
	c, ctx := s.Client(t), server.Context(t)
	before, err := c.Status(ctx, s.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	connection, err := net.Dial("tcp", strings.TrimPrefix(s.Peer, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	_ = connection.SetDeadline(time.Now().Add(server.CallPatience))
	_, _ = connection.Write(hello(before.Header.ClusterId, before.Header.MemberId))
	if _, err := io.ReadFull(connection, make([]byte, len(frame(2, []byte{2, 0, 0})))); err != nil {
		t.Fatal("no welcome: ", err)
	}
	heartbeat := append(binary.AppendUvarint([]byte{4}, math.MaxUint64), 0, 0)
	_, _ = connection.Write(frame(4, heartbeat))
	if rest, err := io.ReadAll(connection); err != nil || len(rest) > 0 {
		t.Errorf("the connection is not closed: %d bytes, %v", len(rest), err)
	}
	if !s.Stop() {
		t.Error("the server did not stop")
	}
	s.Restart(t)
	if _, err := c.Put(ctx, "key", "value"); err != nil {
		t.Fatal(err)
	}
	after, err := c.Status(ctx, s.Endpoint)
	if err != nil || after.RaftTerm > before.RaftTerm+5 {
		t.Errorf("term %d, then %v, %v", before.RaftTerm, after, err)
	}
}
