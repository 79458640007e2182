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
)

const (
	// statusEvery is how often the server hears from us, whatever the log does: it ends a session after wal_sender_timeout.
	statusEvery = 10 * time.Second
	// mostSilence ends a connection. The server can be silent for minutes while it decodes what is not for us.
	mostSilence = 10 * time.Minute
	// answerWithin is how long a server that asks, since it stops, may wait until the log has everything.
	answerWithin = 5 * time.Second
	// senderTimeout is wal_sender_timeout for our session: with a shorter one the server would ask all the time.
	senderTimeout = "60s"
)

// stream is a replication session under way. One goroutine receives, another reports our position.
type stream struct {
	conn     net.Conn
	frontend *pgproto3.Frontend
	wake     chan struct{}

	writing sync.Mutex

	mu        sync.Mutex
	confirmed LSN // what the log has
	reported  LSN // what the server knows of it
	awaited   LSN // what it asked for; 0: nothing
	since     time.Time
}

// startStream begins after a place. The session belongs to the stream from then on, also after an error.
func startStream(s session, slot string, from LSN, publications []string) (*stream, error) {
	hijacked, err := s.Hijack()
	if err != nil {
		return nil, err
	}
	st := &stream{conn: hijacked.Conn, frontend: hijacked.Frontend, wake: make(chan struct{}, 1), confirmed: from}
	st.frontend.SendQuery(&pgproto3.Query{String: fmt.Sprintf("START_REPLICATION SLOT %s LOGICAL %s (proto_version '1', messages 'true', publication_names %s)",
		quoted(slot), from, literal(list(publications)))})
	if err = st.frontend.Flush(); err == nil {
		err = st.begun()
	}
	if err != nil {
		st.close()
		return nil, err
	}
	return st, nil
}

func (s *stream) begun() error {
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

// receive waits for a message; an error of the server is an error.
func (s *stream) receive() (pgproto3.BackendMessage, error) {
	if err := s.conn.SetReadDeadline(time.Now().Add(mostSilence)); err != nil {
		return nil, err
	}
	m, err := s.frontend.Receive()
	if err != nil {
		return nil, err
	}
	switch m := m.(type) {
	case *pgproto3.ErrorResponse:
		return nil, pgconn.ErrorResponseToPgError(m)
	case *pgproto3.CopyDone, *pgproto3.ReadyForQuery:
		return nil, errors.New("the server closed the replication stream")
	}
	return m, nil
}

// listener is told what a stream brings.
type listener interface {
	// message has the bytes of one message of pgoutput.
	message([]byte) error
	// idle is a place up to which the server has sent everything; asked: it waits until we have confirmed it.
	idle(end LSN, asked bool) error
	notice(*pgconn.PgError) error
}

// run listens until there is an error.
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

func forward(b []byte, to listener) error {
	switch {
	case len(b) >= 25 && b[0] == 'w': // the message's place, the end of the log, and the server's time
		return to.message(b[25:])
	case len(b) == 18 && b[0] == 'k':
		return to.idle(LSN(binary.BigEndian.Uint64(b[1:])), b[17] != 0)
	}
	return errors.New("received a replication message that is neither WAL data nor a keepalive")
}

// await notes that the server waits until we have confirmed a place. Any other answer would let it ask again at once.
func (s *stream) await(end LSN) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.awaited == 0 {
		s.awaited, s.since = end, time.Now()
	}
}

// confirm says what the log has. It does not block.
func (s *stream) confirm(to LSN) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.confirmed = max(s.confirmed, to)
	if s.awaited != 0 && s.confirmed >= s.awaited {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
}

// report sends what is confirmed, until the context ends: at once when the server waits for it, else at most once a second.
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
		alive := time.Since(last) >= statusEvery
		if due, err := s.due(); err != nil {
			return err
		} else if !due && !alive {
			continue
		}
		if err := s.status(alive); err != nil {
			return err
		}
		last = time.Now()
	}
}

// due reports whether the server lacks something that it should know.
func (s *stream) due() (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.awaited == 0:
	case s.confirmed >= s.awaited:
		s.awaited = 0
		return true, nil
	case time.Since(s.since) > answerWithin:
		return false, errors.New("the database is waiting for confirmation, possibly to shut down, but its changes have not been committed to the log")
	}
	return s.confirmed > s.reported, nil
}

// status sends the place up to which the log has everything. probe asks the server for a sign of life.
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

func (s *stream) write(b []byte) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.conn.SetWriteDeadline(time.Now().Add(statusEvery)); err != nil {
		return err
	}
	_, err := s.conn.Write(b)
	return err
}

// close ends the session in order, and with it whatever waits for it.
func (s *stream) close() {
	_ = s.write([]byte{'X', 0, 0, 0, 4}) // the server notices the end of the connection too
	_ = s.conn.Close()
}
