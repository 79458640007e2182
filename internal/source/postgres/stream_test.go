package postgres

import (
	"context"
	"encoding/binary"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
)

// piped returns a stream to a silent server, and a channel with the positions that the server receives.
func piped(t *testing.T) (st *stream, reported chan LSN) {
	ours, theirs := net.Pipe()
	st = &stream{conn: ours, frontend: pgproto3.NewFrontend(ours, ours), wake: make(chan struct{}, 1), confirmed: 100, reported: 100}
	reported = make(chan LSN, 100)
	go func() {
		defer close(reported)
		for b := make([]byte, 39); ; {
			if n, err := theirs.Read(b); err != nil || n != len(b) {
				return
			}
			reported <- LSN(binary.BigEndian.Uint64(b[6:]))
		}
	}()
	t.Cleanup(func() { _ = ours.Close() })
	return st, reported
}

// The log takes 90 s to commit a transaction. The server still gets status updates, but no new position.
func TestSlowLogKeepsSessionAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st, reported := piped(t)
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		began, last := time.Now(), time.Now()
		go func() { must(t, st.report(ctx)) }()
		for time.Since(began) < 80*time.Second {
			if at := <-reported; at != 100 || time.Since(last) > statusInterval+time.Second {
				t.Fatalf("after %s the server received %s", time.Since(last), at)
			}
			last = time.Now()
		}
		<-ctx.Done()
		synctest.Wait()
	})
}

// A server that is shutting down either gets the requested confirmation promptly or is disconnected.
func TestConfirmationRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st, reported := piped(t)
		ended := make(chan error, 1)
		go func() { ended <- st.report(t.Context()) }()
		st.await(200)
		st.confirm(200)
		asked := time.Now()
		if at := <-reported; at != 200 || time.Since(asked) > 0 {
			t.Fatalf("the server received %s after %s", at, time.Since(asked))
		}
		st.await(300)
		if err := <-ended; err == nil || time.Since(asked) > confirmTimeout+2*time.Second {
			t.Fatalf("after %s: %v", time.Since(asked), err)
		}
	})
}

// A server may be silent while it decodes other tables' changes, but not indefinitely.
func TestReadTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st, _ := piped(t)
		began := time.Now()
		if _, err := st.receive(); err == nil || time.Since(began) != readTimeout {
			t.Fatalf("after %s: %v", time.Since(began), err)
		}
	})
}
