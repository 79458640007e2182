package node

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
)

func TestMaxClientConnections(t *testing.T) {
	for files, want := range map[uint64]int64{0: 1 << 40, 10: 1, 300: 200, 1024: 683, 65536: 64512, 1<<63 - 1: 1 << 40} {
		if got := maxClientConnections(files); got != want {
			t.Errorf("with %d files, the connection limit is %d, want %d", files, got, want)
		}
	}
}

// Connections beyond the limit are closed, with a single log line. New ones are accepted after others have closed.
func TestConnectionsAreBounded(t *testing.T) {
	var log strings.Builder
	c := newConnLimiter(minReservedFiles+2, slog.New(slog.NewTextHandler(&log, nil)))
	if c.limit != 2 {
		t.Fatalf("the limit is %d", c.limit)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	accepted := make(chan net.Conn, 10)
	go func() {
		within := c.wrap(l)
		for {
			conn, err := within.Accept()
			if err != nil {
				return
			}
			accepted <- conn
		}
	}()
	dial := func() net.Conn {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	dial()
	first := <-accepted
	dial()
	<-accepted
	for range 2 {
		if _, err := dial().Read(make([]byte, 1)); err == nil || err != io.EOF && !strings.Contains(err.Error(), "reset") {
			t.Fatalf("the third connection was not closed: %v", err)
		}
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	_ = first.Close() // a second Close must not be counted
	dial()
	<-accepted
	if n := strings.Count(log.String(), "refused"); n == 0 || strings.Count(log.String(), "\n") != 1 {
		t.Fatalf("the log has %q", log.String())
	}
}
