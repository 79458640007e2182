package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

const (
	// statusInterval is how often a status update is sent even without progress. The server ends a silent session after
	// wal_sender_timeout.
	statusInterval = 10 * time.Second
	// readTimeout ends a silent connection. The server can be silent for minutes while it decodes changes to other
	// tables.
	readTimeout = 10 * time.Minute
	// confirmTimeout limits how long the server is kept waiting when it requests a confirmation, usually to shut down.
	// If its changes are not committed to the log by then, the source disconnects.
	confirmTimeout = 5 * time.Second
	// senderTimeout is the session's wal_sender_timeout. With a shorter one, the server would request confirmations
	// constantly.
	senderTimeout = "60s"
)

// stream is a running replication session. One goroutine receives messages, and another sends status updates.
type stream struct {
	conn     net.Conn
	frontend *pgproto3.Frontend
	wake     chan struct{}

	writing sync.Mutex

	mu        sync.Mutex
	confirmed LSN // position up to which the server may discard WAL; the server ignores 0
	reported  LSN // position last sent to the server
	awaited   LSN // position that the server is waiting for, or 0
	since     time.Time
}

// startStream starts replication after the given position. It takes ownership of the session, even if it fails.
func startStream(s session, slot string, from LSN, publications []string) (*stream, error) {
	hijacked, err := s.Hijack()
	if err != nil {
		return nil, err
	}
	st := &stream{conn: hijacked.Conn, frontend: hijacked.Frontend, wake: make(chan struct{}, 1)}
	st.frontend.SendQuery(&pgproto3.Query{String: fmt.Sprintf("START_REPLICATION SLOT %s LOGICAL %s (proto_version '1', messages 'true', publication_names %s)",
		quoted(slot), from, literal(formatPublicationNames(publications)))})
	if err = st.frontend.Flush(); err == nil {
		err = st.awaitStart()
	}
	if err != nil {
		st.close()
		return nil, err
	}
	return st, nil
}

// awaitStart waits until the server has acknowledged START_REPLICATION.
func (s *stream) awaitStart() error {
	for {
		m, err := s.receive()
		if err != nil {
			return err
		}
		if _, ok := m.(*pgproto3.CopyBothResponse); ok {
			return nil
		}
	}
}

// receive waits for the next message and converts a server error into a Go error.
func (s *stream) receive() (pgproto3.BackendMessage, error) {
	if err := s.conn.SetReadDeadline(time.Now().Add(readTimeout)); err != nil {
		return nil, err
	}
	m, err := s.frontend.Receive()
	if err != nil {
		return nil, err
	}
	switch m := m.(type) {
	case *pgproto3.ErrorResponse:
		return nil, streamError{pgconn.ErrorResponseToPgError(m)}
	case *pgproto3.CopyDone, *pgproto3.ReadyForQuery:
		return nil, errors.New("the server closed the replication stream")
	}
	return m, nil
}

// listener receives the messages of a stream.
type listener interface {
	// message handles one encoded pgoutput message.
	message([]byte) error
	// idle reports that the server has sent everything up to end. If replyRequested is true, the server is waiting for
	// a confirmation.
	idle(end LSN, replyRequested bool) error
	notice(*pgconn.PgError) error
}

// run passes messages to the listener until an error occurs.
func (s *stream) run(to listener) error {
	for {
		m, err := s.receive()
		if err != nil {
			return err
		}
		switch m := m.(type) {
		case *pgproto3.CopyData:
			err = forward(m.Data, to)
		case *pgproto3.NoticeResponse:
			err = to.notice(pgconn.ErrorResponseToPgError((*pgproto3.ErrorResponse)(m)))
		}
		if err != nil {
			return err
		}
	}
}

// forward passes one streaming replication message, either WAL data or a keepalive, to the listener.
func forward(b []byte, to listener) error {
	switch {
	case len(b) >= 25 && b[0] == 'w': // the header holds the message's LSN, the end of the WAL and the server's time
		return to.message(b[25:])
	case len(b) == 18 && b[0] == 'k':
		return to.idle(LSN(binary.BigEndian.Uint64(b[1:])), b[17] != 0)
	}
	return errors.New("received a replication message that is neither WAL data nor a keepalive")
}

// await records that the server is waiting for confirmation of a position. Replying with an earlier one would make it
// ask again immediately.
func (s *stream) await(end LSN) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.awaited == 0 {
		s.awaited, s.since = end, time.Now()
	}
}

// confirm records the position up to which the server may discard WAL. It does not block.
func (s *stream) confirm(to LSN) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.confirmed = max(s.confirmed, to)
	if s.awaited != 0 && s.confirmed >= s.awaited {
		cdc.Signal(s.wake)
	}
}

// report sends status updates until ctx is done: immediately if the server is waiting, and otherwise at most once a
// second.
func (s *stream) report(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return s.status(false)
		case <-s.wake:
		case <-tick.C:
		}
		heartbeatDue := time.Since(last) >= statusInterval
		if due, err := s.due(); err != nil {
			return err
		} else if !due && !heartbeatDue {
			continue
		}
		if err := s.status(heartbeatDue); err != nil {
			return err
		}
		last = time.Now()
	}
}

// due reports whether a status update should be sent.
func (s *stream) due() (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.awaited == 0:
	case s.confirmed >= s.awaited:
		s.awaited = 0
		return true, nil
	case time.Since(s.since) > confirmTimeout:
		return false, errors.New("the database is waiting for the source to confirm its WAL position, possibly to shut down, but the changes have not been committed to Gesta's log or, with confirm: backed_up, to a backup")
	}
	return s.confirmed > s.reported, nil
}

// status sends the confirmed position. If probe is true, it asks the server to reply with a keepalive.
func (s *stream) status(probe bool) error {
	s.mu.Lock()
	at := s.confirmed
	s.reported = at
	s.mu.Unlock()
	b := append(make([]byte, 0, 39), 'd', 0, 0, 0, 38, 'r')
	for range 3 { // written, flushed and applied
		b = binary.BigEndian.AppendUint64(b, uint64(at))
	}
	b = append(binary.BigEndian.AppendUint64(b, uint64(time.Since(epoch).Microseconds())), 0)
	if probe {
		b[len(b)-1] = 1
	}
	return s.write(b)
}

// write sends an encoded protocol message. It is safe for concurrent use.
func (s *stream) write(b []byte) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.conn.SetWriteDeadline(time.Now().Add(statusInterval)); err != nil {
		return err
	}
	_, err := s.conn.Write(b)
	return err
}

// close terminates the session, which unblocks any pending read.
func (s *stream) close() {
	_ = s.write([]byte{'X', 0, 0, 0, 4}) // best effort; the server also notices the closed connection
	_ = s.conn.Close()
}
