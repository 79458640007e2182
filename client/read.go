package client

import (
	"context"
	"io"
	"iter"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/api/wire"
)

// Scope selects the stream, topic or shard to read.
type Scope struct {
	kind  scopeKind
	topic string
	key   string
	shard uint32
}

// scopeKind specifies whether a Scope selects a shard, a topic or a stream.
type scopeKind uint8

const (
	scopeShard scopeKind = iota
	scopeTopic
	scopeStream
)

// StreamScope selects the events of one stream, in order.
func StreamScope(topic, key string) Scope { return Scope{kind: scopeStream, topic: topic, key: key} }

// TopicScope selects the events of a topic, in order within each shard. Events of different shards are interleaved
// arbitrarily, unless [ReadOptions.ByTime] is set.
func TopicScope(topic string) Scope { return Scope{kind: scopeTopic, topic: topic} }

// ShardScope selects all events of a shard, in order.
func ShardScope(shard uint32) Scope { return Scope{kind: scopeShard, shard: shard} }

// ReadOptions sets the starting point, filter and end of a read. The zero value reads all events from the start.
type ReadOptions struct {
	// From is the starting point: start | end | N | pos:TOKEN | id:EVENTID | time:RFC3339 | time:YYYY-MM-DD (UTC) |
	// -2h. N is a revision for a stream and an offset for a shard. pos resumes after the position. The default is
	// start, or end when reading backwards.
	From string
	// Backwards reads the newest events first.
	Backwards bool
	// Follow keeps the read open and waits for new events. It cannot be combined with Backwards.
	Follow bool
	// Stale reads the node's local data without contacting the leader. It is faster and works without a leader, but may
	// miss recent events.
	Stale bool
	// ByTime merges the partitions of a topic by recorded time, preserving the order within each shard. It cannot be
	// combined with Follow.
	ByTime bool
	// Limit is the maximum number of events, or 0 for no limit.
	Limit uint64
	// Types selects events of these types. If it is empty, all types match.
	Types []string
	// KeyPrefix selects events whose key begins with this prefix.
	KeyPrefix string
	// Tags selects events that have all of these tags, up to 32.
	Tags []string
	// Query selects events that match any of its items. A server that does not support it returns CodeUnsupported.
	Query EventQuery
	// Where selects events for which this CEL expression, of up to 4 KiB, is true. It can use id, type, topic, key,
	// revision, offset, source, time, recorded, content_type, schema_version, tags, metadata and, for a JSON payload,
	// data. The server still has to read the events that it excludes, so prefer the other filters where possible.
	Where string
	// WithStates sets State on events that were committed with a snapshot. It costs the server one lookup per event. A
	// server that does not support it returns CodeUnsupported.
	WithStates bool
	// JSON converts Protobuf payloads that a schema describes to JSON. A server that does not support it returns them
	// as stored.
	JSON bool
	// Latest applies schema migrations (upcasting), so that events have their latest type, data and schema version.
	// Filters see the migrated events. [Reader.Unmigrated] counts the failed migrations. A server that does not support
	// it returns CodeUnsupported.
	Latest bool
	// CommitEnds sets EndsCommit on the last matching event of each commit. It cannot be combined with Backwards. A
	// server that does not support it returns CodeUnsupported.
	CommitEnds bool
	// Reuse lets Next overwrite the event that it returned before, including the bytes of its Data and its strings. This
	// avoids most allocations and makes long reads faster. Use [Clone] or [strings.Clone] to keep an event or a string
	// beyond the next call, even as a map key. [Client.Project] ignores it.
	Reuse bool
	// OnLive is called by Next when a read with Follow has caught up with the log, before it waits for new events. It
	// is called again after each reconnect.
	OnLive func()
}

// Reader reads events. If its connection breaks, it resumes after the last returned event, without gaps or duplicates.
// With Follow, a Reader keeps reconnecting until its context is done. Only Close is safe for concurrent use.
type Reader struct {
	client *Client
	scope  Scope
	opts   ReadOptions
	ctx    context.Context // covers the whole read, as in database/sql.Rows
	stop   context.CancelFunc
	closed atomic.Bool // all other fields are owned by the caller of Next

	begun     bool     // the choice between a lookup and a stream has been made
	received  int      // total size of the frames
	queued    [][]byte // the lookup's frames that are not yet parsed
	stream    grpc.ClientStream
	cancel    context.CancelFunc
	responded bool // the node has responded on this stream
	addr      string
	node      *node
	in        inFrame
	frame     wire.ReadResponse
	events    [][]byte   // the frame's events that are not yet decoded
	unread    bool       // the frame has not been fully consumed
	chunk     []Recorded // preallocated space for the next events
	from      string     // starting point of the next stream
	at        position.Position
	known     bool // the server has sent the shard and history of at
	ended     bool // the stream ended normally
	live      bool
	read      uint64
	resolved  uint64
	position  string // the frame's position, valid once all of its events are returned
	head      string // the latest head that the server has reported, or the first in a backward read
	// For a partitioned topic, others holds the frame's positions in the other shards, before is the position before
	// the frame, and fresh is true until the frame's first event is returned.
	others       position.List
	before       string
	fresh        bool
	attempts     attempts
	outage       outage
	token        *secret // the token with which the stream was opened
	authFailures authFailures
	// unmigrated counts the events whose migration failed, and failure describes the first of them.
	unmigrated uint64
	failure    string
	accepted   bool        // a server has responded to this read
	quietSince time.Time   // when the server last became unreachable; zero while it responds
	timer      *time.Timer // cancels a stream whose first frame is overdue; nil afterwards
	err        error
}

// chunkEvents is how many events share one allocation.
const chunkEvents = 64

var readDesc = grpc.StreamDesc{StreamName: "Read", ServerStreams: true}

// Read returns a Reader that is valid until ctx is done. No request is sent before the first call of Next. The caller
// must close the Reader.
func (c *Client) Read(ctx context.Context, scope Scope, o ReadOptions) *Reader {
	r := &Reader{client: c, scope: scope, opts: o, from: o.From}
	r.in.keep = !o.Reuse
	r.ctx, r.stop = context.WithCancel(ctx)
	return r
}

// Next returns the next event, or io.EOF after the last one. The caller owns the event, but its Data and strings share
// memory with neighboring events; use [Clone] to retain a few events out of many. With [ReadOptions.Reuse], the event
// is valid only until the next call. After an error, every call returns the same error.
//
// Errors:
//   - CodeInvalid for an invalid starting point or filter.
//   - CodeTooLarge for an expression that is too expensive.
//   - CodeNotFound for a missing event ID or topic. With Follow, the reader waits for the topic instead.
//   - CodeTrimmed for a starting point that is no longer retained.
//   - CodeCorrupt for corrupt data.
//   - CodeUnavailable after Options.Timeout without reaching a server. With Follow, the reader keeps waiting instead.
func (r *Reader) Next() (*Recorded, error) {
	for r.err == nil {
		if r.closed.Load() {
			r.fail(errReaderClosed)
			break
		}
		if r.unread {
			if e := r.decode(r.opts.Reuse); e != nil {
				return e, nil
			}
			continue
		}
		if err := r.fill(); err != nil {
			r.fail(err)
		}
	}
	return nil, r.err
}

// All yields the remaining events and then closes the reader. It stops after yielding an error.
func (r *Reader) All() iter.Seq2[*Recorded, error] {
	return func(yield func(*Recorded, error) bool) {
		defer r.Close()
		for {
			e, err := r.Next()
			if err == io.EOF {
				return
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// Position returns the position after the last returned event. A later read from "pos:" + Position resumes there. It is
// empty before the first event, unless the server has reported where an empty read ended.
func (r *Reader) Position() string {
	if !r.unread && r.position != "" {
		return r.position
	}
	if len(r.others) > 0 {
		if r.fresh {
			return r.before
		}
		return string(r.at.AppendAmong(nil, r.others))
	}
	if !r.known || r.at.Offset == 0 && r.read == 0 {
		return ""
	}
	return r.at.String()
}

// Head returns the position to use as [AppendCondition.After] for a decision that is based on the events returned so far.
// In a forward read, it is the position up to which the read has examined the log, and never covers an event that Next
// has not returned. In a backward read, it is the position at which the read started. It remains available after Close.
//
// Errors:
//   - CodeInvalid before the first call of Next, and the error of Next if the read failed before any response.
//   - CodeUnsupported if the server reported no head. It is then too old, or the read is of a partitioned topic or uses
//     ByTime.
func (r *Reader) Head() (string, error) {
	switch {
	case r.head != "" && len(r.events) > 0 && !r.opts.Backwards:
		return r.Position(), nil
	case r.head != "":
		return r.head, nil
	case r.accepted || r.err == io.EOF:
		return "", &Error{Code: CodeUnsupported, Message: "the server reported no head for this read; append conditions need a topic with one partition, a read that is not ordered by time, and nodes that support them"}
	case r.err != nil:
		return "", r.err
	}
	return "", &Error{Code: CodeInvalid, Message: "the read has no head yet; call Next first"}
}

// Shard returns the shard of the last returned event or of the next one. It is 0 until the server has responded.
func (r *Reader) Shard() uint32 { return r.at.Shard }

// Live reports whether a read with Follow has caught up, so that Next returns only events recorded since then.
func (r *Reader) Live() bool { return r.live }

// Resolved returns the offset of the first event if the event at the requested starting point no longer exists, and 0
// otherwise. It is valid after the first call of Next.
func (r *Reader) Resolved() uint64 { return r.resolved }

// Unmigrated returns the number of events so far that [ReadOptions.Latest] could not migrate. Such events are filtered
// and returned as stored. first identifies the first of them and gives the reason.
func (r *Reader) Unmigrated() (events uint64, first string) { return r.unmigrated, r.failure }

// Close ends the read and unblocks Next. It can be called from any goroutine, and more than once.
func (r *Reader) Close() error {
	r.closed.Store(true)
	r.stop()
	return nil
}

var errReaderClosed = &Error{Code: CodeUnavailable, Message: "reader is closed", cause: net.ErrClosed, final: true}
