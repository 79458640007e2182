package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// query is a statement with its parameters.
type query struct {
	sql    string
	params []param
	// own is the number of the user's statement that it is, from 1.
	own int
}

// param is a value in the form and type that it goes out in. Type 0 lets the server find out what it takes.
type param struct {
	value  []byte
	oid    uint32
	binary bool
}

// The types of parameters.
const (
	oidBytea, oidInt8, oidText, oidTexts = 17, 20, 25, 1009
)

func text(s string) param { return param{value: []byte(s), oid: oidText} }

func number[T int | uint32 | uint64 | int64](n T) param {
	return param{value: strconv.AppendInt(nil, int64(n), 10), oid: oidInt8}
}

func raw(b []byte) param {
	if b == nil {
		b = []byte{}
	}
	return param{value: b, oid: oidBytea, binary: true}
}

// texts is an array of texts, of which some may be null.
type texts struct {
	values []byte
	count  int
}

func (t *texts) add(s string) {
	t.values = append(binary.BigEndian.AppendUint32(t.values, uint32(len(s))), s...)
	t.count++
}

func (t *texts) addNull() {
	t.values = binary.BigEndian.AppendUint32(t.values, ^uint32(0))
	t.count++
}

func (t *texts) param() param {
	head := make([]byte, 0, 20+len(t.values))
	dimensions := 1
	if t.count == 0 {
		dimensions = 0
	}
	for _, n := range []int{dimensions, 1, oidText} {
		head = binary.BigEndian.AppendUint32(head, uint32(n))
	}
	if t.count > 0 {
		head = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(head, uint32(t.count)), 1)
	}
	return param{value: append(head, t.values...), oid: oidTexts, binary: true}
}

// session is a connection that is used for one transaction after another.
type session struct {
	*pgxpool.Conn
}

// failedQuery is an error with the statement that had it.
type failedQuery struct {
	error
	own int
}

func (f *failedQuery) Unwrap() error { return f.error }

// run sends statements in one go, and gives their results. The first error ends them all.
func (s session) run(ctx context.Context, all ...query) ([]*pgconn.Result, error) {
	pipeline := s.Conn.Conn().PgConn().StartPipeline(ctx)
	for _, q := range all {
		values, oids, formats := make([][]byte, len(q.params)), make([]uint32, len(q.params)), make([]int16, len(q.params))
		for i, p := range q.params {
			values[i], oids[i] = p.value, p.oid
			if p.binary {
				formats[i] = 1
			}
		}
		pipeline.SendQueryParams(q.sql, values, oids, formats, nil)
	}
	results, err := collect(pipeline, all)
	return results, errors.Join(err, ignoreServer(pipeline.Close()))
}

// ignoreServer leaves out what the server said, which collect has seen.
func ignoreServer(err error) error {
	var said *pgconn.PgError
	if errors.As(err, &said) {
		return nil
	}
	return err
}

func collect(pipeline *pgconn.Pipeline, all []query) ([]*pgconn.Result, error) {
	if err := pipeline.Sync(); err != nil {
		return nil, err
	}
	results := make([]*pgconn.Result, len(all))
	for i, q := range all {
		answer, err := pipeline.GetResults()
		if err != nil {
			return nil, &failedQuery{err, q.own}
		}
		reader, ok := answer.(*pgconn.ResultReader)
		if !ok {
			return nil, errors.New("the server returned fewer results than expected")
		}
		if results[i] = reader.Read(); results[i].Err != nil {
			return nil, &failedQuery{results[i].Err, q.own}
		}
	}
	return results, nil
}

// rollback ends a transaction that is still open.
func (s session) rollback() {
	if c := s.Conn.Conn(); !c.IsClosed() && c.PgConn().TxStatus() != 'I' {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_, _ = s.run(ctx, query{sql: "rollback"}) // Release closes what is still in a transaction
	}
}

// leave gives the connection back.
func (s session) leave() {
	s.rollback()
	s.Release()
}

// begin opens a transaction whose limits end with it. A dead leader holds its locks for 30 s at most, and a lock that somebody else holds
// is reported before the server's own time-out would blame the statement.
func begin() []query {
	return []query{
		{sql: "begin isolation level read committed read write"},
		{sql: "select set_config('idle_in_transaction_session_timeout', '30s', true), set_config('lock_timeout', '10s', true)"},
	}
}
