package testkit

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestWriterNoticesCloseAfterPendingData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := newConnPair(nil, nil, time.Millisecond)
		if _, err := server.Write([]byte("last")); err != nil {
			t.Fatal(err)
		}
		if err := server.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := client.Write([]byte("early")); err != nil {
			t.Fatalf("a write failed before the server's data had arrived: %v", err)
		}
		if data, err := io.ReadAll(client); err != nil || string(data) != "last" {
			t.Fatalf("read %q, %v; want the server's data", data, err)
		}
		if _, err := client.Write([]byte("late")); !errors.Is(err, io.ErrClosedPipe) {
			t.Fatalf("a write after the close returned %v, want %v", err, io.ErrClosedPipe)
		}
	})
}
