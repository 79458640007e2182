package relay

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"
)

func TestLinkDelaysBothDirectionsAndDeliversAllDataBeforeClosing(t *testing.T) {
	const delay = 50 * time.Millisecond
	want := make([]byte, 10*chunkBytes)
	rand.NewChaCha8([32]byte{}).Read(want)
	target, err := listen(t.Context(), func(conn net.Conn) {
		defer conn.Close()
		conn.Read(make([]byte, 1))
		conn.Write(want)
	})
	if err != nil {
		t.Fatal(err)
	}
	addr, err := Start(t.Context(), delay).Link(t.Context(), target)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	start := time.Now()
	if _, err := conn.Write([]byte{0}); err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(conn)
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("received %d bytes that differ from the %d sent: %v", len(got), len(want), err)
	}
	if elapsed := time.Since(start); elapsed < 2*delay {
		t.Errorf("the round trip took %v, want at least %v", elapsed, 2*delay)
	}
}
