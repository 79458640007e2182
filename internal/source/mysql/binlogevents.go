package mysql

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/klauspost/compress/zstd"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// listener parses the events of one binlog stream and converts those of captured tables into changes.
type listener struct {
	feed      *feed
	schema    *schemaTracker
	assembler *txnAssembler
	parser    *replication.BinlogParser
	charsets  *charsets
	received  bool                    // at least one transaction has been received
	format    []byte                  // the format description event
	checksum  int                     // length of each event's trailing checksum
	tables    map[string]*binlogTable // by listener.key
	// generation is schemaTracker.generation when tables was last cleared.
	generation uint64
	name       []byte
	kind       replication.EventType // type of the event being parsed

	change   cdc.Change
	old, new []cdc.Cell
	text     []byte
}

// newListener returns a listener that passes the changes of the feed's tables to into.
func newListener(ctx context.Context, schema *schemaTracker, into *txnAssembler) *listener {
	l := &listener{feed: schema.feed, schema: schema, assembler: into, charsets: newCharsets(ctx, schema.sql), tables: map[string]*binlogTable{}}
	l.parser = l.newParser()
	l.parser.SetVerifyChecksum(true)
	return l
}

// newParser returns a binlog parser that decodes rows through l.decode.
func (l *listener) newParser() *replication.BinlogParser {
	p := replication.NewBinlogParser()
	if p.SetFlavor(mysql.MySQLFlavor); l.feed.server.mariadb {
		p.SetFlavor(mysql.MariaDBFlavor)
	}
	p.SetTimestampStringLocation(time.UTC)
	p.SetRenderJSONAsMySQLText(true)
	p.SetRowsEventDecodeFunc(l.decode)
	return p
}

// callRecovering calls into the binlog library, which panics on truncated input.
func callRecovering(call func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	return call()
}

// follow streams the binlog until an error occurs.
func (l *listener) follow(ctx context.Context, known gtids) error {
	l.assembler.restart(known)
	d, err := startDump(ctx, &l.feed.connector.settings, l.feed.connector.serverID, known)
	if err != nil {
		return err
	}
	defer closeConn(d.Conn)
	defer context.AfterFunc(ctx, func() {
		defer errs.Contain(ctx)
		closeConn(d.Conn)
	})()
	for {
		event, err := d.next()
		if err != nil {
			return err
		}
		if err = l.event(event); err != nil {
			return err
		}
	}
}

const kindAt = 4 // offset of the event type in the header

// event processes one encoded event of the binlog stream.
func (l *listener) event(raw []byte) error {
	if len(raw) < replication.EventHeaderSize+l.checksum {
		return errMalformed(errTruncated)
	}
	body := raw[replication.EventHeaderSize : len(raw)-l.checksum]
	switch replication.EventType(raw[kindAt]) {
	case replication.FORMAT_DESCRIPTION_EVENT:
		l.format = bytes.Clone(raw)
		if l.checksum = 0; replication.BinlogChecksum(raw[len(raw)-replication.BinlogChecksumLength-1]) == replication.BINLOG_CHECKSUM_ALG_CRC32 {
			l.checksum = replication.BinlogChecksumLength
		}
	case replication.TRANSACTION_PAYLOAD_EVENT:
		return l.compressed(body)
	case replication.EXECUTE_LOAD_QUERY_EVENT:
		return l.assembler.loadData(body)
	case replication.GTID_EVENT, replication.GTID_TAGGED_LOG_EVENT, replication.MARIADB_GTID_EVENT:
		l.received = true
		l.forgetTables(l.generation)
	}
	return l.parse(l.parser, raw, l.checksum)
}

// parse validates an encoded event, parses it with p and dispatches it. checksum is the length of its trailing
// checksum.
func (l *listener) parse(p *replication.BinlogParser, raw []byte, checksum int) (err error) {
	if len(raw) < replication.EventHeaderSize+checksum {
		return errMalformed(errTruncated)
	}
	body := raw[replication.EventHeaderSize : len(raw)-checksum]
	switch l.kind = replication.EventType(raw[kindAt]); l.kind {
	case replication.MARIADB_GTID_LIST_EVENT, replication.PREVIOUS_GTIDS_EVENT:
		return nil // not needed, and the library trusts the counts in them
	case replication.TRANSACTION_PAYLOAD_EVENT:
		err = errors.New("a compressed transaction contains another one")
	case replication.TABLE_MAP_EVENT:
		err = validateTableMap(body)
	case replication.MARIADB_QUERY_COMPRESSED_EVENT:
		err = validateCompressedQuery(body)
	}
	if err != nil {
		return malformedEvent(l.kind, body, err)
	}
	var e *replication.BinlogEvent
	var parseErr error
	err = callRecovering(func() error {
		e, parseErr = p.Parse(slices.Clip(raw))
		return nil
	})
	var invalid *replication.EventError
	switch {
	case err != nil:
		return malformedEvent(l.kind, body, err)
	case errors.As(parseErr, &invalid): // its text quotes the whole event, excluded columns included
		return malformedEvent(l.kind, body, errors.New(invalid.Err))
	case parseErr != nil: // a checksum or size mismatch, which a new connection may not repeat
		return parseErr
	}
	switch of := e.Event.(type) {
	case *replication.TableMapEvent:
		return l.describe(of, body)
	case *replication.RowsEvent:
		return l.rows(of)
	case *replication.QueryEvent:
		if of.Query, err = l.charsets.statement(of); err != nil {
			return err
		}
		defer l.forgetTables(l.schema.generation) // CREATE TABLE ... SELECT is followed by rows
	}
	return l.assembler.handle(e.Header, e.Event)
}

// maxZstdWindow is the window of the highest compression level.
const maxZstdWindow = 128 << 20

// compressed decompresses a transaction payload event and processes its events one at a time.
func (l *listener) compressed(body []byte) error {
	if l.assembler.covered {
		return l.assembler.finish()
	}
	s := &scanner{rest: body}
	for field := s.packed(); field != replication.OTW_PAYLOAD_HEADER_END_MARK; field = s.packed() {
		method := (&scanner{rest: s.take(s.packed())}).packed()
		if field == replication.OTW_PAYLOAD_COMPRESSION_TYPE_FIELD && method != replication.ZSTD {
			return fmt.Errorf("unsupported transaction compression method %d", method)
		}
	}
	if s.err != nil || l.format == nil {
		return errMalformed(errors.New("a compressed transaction has no header or no format description"))
	}
	opened, err := zstd.NewReader(bytes.NewReader(s.rest), zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(maxZstdWindow))
	if err != nil {
		return err
	}
	defer opened.Close()
	innerParser := l.newParser()
	format := bytes.Clone(l.format)
	format[len(format)-replication.BinlogChecksumLength-1] = 0 // the inner events have no checksums
	if err = l.parse(innerParser, format, 0); err != nil {
		return err
	}
	for {
		raw, err := readEvent(opened)
		if raw == nil || err != nil {
			return err
		}
		if err = l.parse(innerParser, raw, 0); err != nil {
			return err
		}
	}
}

// readEvent returns the next event of a decompressed transaction, or nil at its end. The buffer grows with the data
// that arrives, not with the size that the header declares.
func readEvent(r io.Reader) ([]byte, error) {
	header := make([]byte, replication.EventHeaderSize)
	if _, err := io.ReadFull(r, header); errors.Is(err, io.EOF) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	size := int64(binary.LittleEndian.Uint32(header[9:]))
	if size < replication.EventHeaderSize || size > maxEventBytes {
		return nil, errMalformed(fmt.Errorf("a compressed transaction contains an event of %d bytes", size))
	}
	raw := bytes.NewBuffer(header)
	if _, err := io.CopyN(raw, r, size-replication.EventHeaderSize); err != nil {
		return nil, fmt.Errorf("reading a compressed transaction: %w", err)
	}
	return raw.Bytes(), nil
}

// domainOf returns the source ID of a MariaDB replication domain.
func domainOf(domain uint32) string { return strconv.FormatUint(uint64(domain), 10) }
