package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"

	"github.com/jackc/pgx/v5"
)

// postgres is a copy of the topic in PostgreSQL, with one connection for each caller.
type postgres struct{ conns [maxCallers]*pgx.Conn }

// openPostgres connects, and copies the topic unless the table exists.
func openPostgres(ctx context.Context, url string, log *topicLog) (*postgres, error) {
	p := &postgres{}
	for i := range p.conns {
		var err error
		if p.conns[i], err = pgx.Connect(ctx, url); err != nil {
			return nil, err
		}
	}
	var exists bool
	if err := p.conns[0].QueryRow(ctx, "select to_regclass('events') is not null").Scan(&exists); err != nil {
		return nil, err
	}
	if exists {
		return p, nil
	}
	return p, load(ctx, p.conns[0], log)
}

// warm reads the table and its index into the page cache and the shared buffers.
func (p *postgres) warm(ctx context.Context) error {
	_, err := p.conns[0].Exec(ctx, "create extension if not exists pg_prewarm; select pg_prewarm('events'); select pg_prewarm('events_pkey')")
	return err
}

// load creates the table from the topic's events, in log order. It is unlogged, which shortens the load and does not
// affect reads. Its rows are frozen, so that reads need not set hint bits.
func load(ctx context.Context, conn *pgx.Conn, log *topicLog) error {
	const create = "begin; create unlogged table events (stream text not null, version bigint not null, type text not null, data bytea not null)"
	if _, err := conn.Exec(ctx, create); err != nil {
		return err
	}
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(writeRows(ctx, w, log)) }()
	if _, err := conn.PgConn().CopyFrom(ctx, r, "copy events from stdin (format binary, freeze)"); err != nil {
		return err
	}
	if _, err := conn.Exec(ctx, "set local maintenance_work_mem = '1GB'; alter table events add primary key (stream, version); analyze events; commit"); err != nil {
		return err
	}
	_, err := conn.Exec(ctx, "checkpoint")
	return err
}

// writeRows writes the topic's events in the binary format of COPY.
func writeRows(ctx context.Context, to io.Writer, log *topicLog) error {
	w := bufio.NewWriterSize(to, 1<<20)
	row := append([]byte("PGCOPY\n\xff\r\n\x00"), make([]byte, 8)...) // the header precedes the first row
	for e, err := range log.all(ctx) {
		if err != nil {
			return err
		}
		row = appendField(binary.BigEndian.AppendUint16(row, 4), e.Key)
		row = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(row, 8), e.Revision)
		row = appendField(appendField(row, e.Type), e.Data)
		if _, err := w.Write(row); err != nil {
			return err
		}
		row = row[:0]
	}
	if _, err := w.Write(append(row, 0xff, 0xff)); err != nil {
		return err
	}
	return w.Flush()
}

func appendField[T string | []byte](row []byte, value T) []byte {
	return append(binary.BigEndian.AppendUint32(row, uint32(len(value))), value...)
}

// read runs a statement that pgx prepares once for each connection.
func (p *postgres) read(ctx context.Context, caller int, key string, got func(revision uint64)) error {
	rows, err := p.conns[caller].Query(ctx, "select version, type, data from events where stream = $1 order by version", key)
	if err != nil {
		return err
	}
	var version int64
	var eventType string
	var data []byte
	_, err = pgx.ForEachRow(rows, []any{&version, &eventType, &data}, func() error {
		got(uint64(version))
		return nil
	})
	return err
}
