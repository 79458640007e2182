package client

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Query is one read-only SQL statement over views and the table events. By default, it sees every write that was
// acknowledged before it began.
type Query struct {
	// SQL is the statement, in SQLite's dialect.
	SQL string
	// Params has the values of the positional parameters (?), and Named those of the named ones (:name). A value is nil,
	// a string, number, bool, time.Time, [Decimal] or []byte. An encoding.TextMarshaler is sent as text, and any other
	// value as JSON. A client that [Start] has returned sends a float32 or a json.Marshaler as the value that JSON
	// stores for it. Other clients log a warning if that value differs from the one that they send.
	Params []any
	Named  map[string]any
	// After makes the query see at least this position, without contacting the leader.
	After string
	// Stale uses the node's local data, which may miss recent writes. It works without a leader.
	Stale bool
	// Typed returns expressions with their inferred types: [Decimal], time.Time and bool. By default, the result of
	// decimal arithmetic is an int64 or the nearest float64, and a condition is 0 or 1. The queries of a client that
	// [Start] has returned are always typed.
	Typed bool
	// At runs the statement as of a past point: time:RFC3339 | time:YYYY-MM-DD (UTC) | -2h | pos:TOKEN. Every view in
	// the statement needs history. It cannot be combined with After, Stale or [Client.Watch].
	At string
}

// QueryResult is the result of a query. [QueryResult.Decode] converts its rows to structs.
type QueryResult struct {
	Columns []Column
	// Rows has one value for each column: nil, string, int64, float64, bool, time.Time, [Decimal], json.RawMessage or
	// []byte.
	Rows [][]any
	// Position is the position that the result reflects, for use as [Query.After].
	Position string
	// Warnings lists problems that may make the result incomplete, such as values that do not fit their column.
	// Each is also logged once; see [Options.Logger].
	Warnings []string
	// WarningCodes has a stable code for each warning, such as "mismatched_comparison". Older servers send none.
	WarningCodes []string
	// Typed reports whether the server applied [Query.Typed], which older servers ignore.
	Typed bool
	// At is the absolute point that [Query.At] resolved to: time:RFC3339 or pos:TOKEN. It is empty for the present.
	At string
	// Started reports whether the client came from [Start], which affects [QueryResult.Decode].
	Started bool `json:",omitempty"`
}

// Column describes a column of a result or a table.
type Column struct {
	Name string `json:"name"`
	// Type is text, integer, real, boolean, timestamp, decimal or json. It is empty for most expressions.
	Type string `json:"type"`
}

// Query runs a query and returns its whole result. It is retried like any other read.
//
// Errors:
//   - CodeInvalid for a mistake in the statement. The detail sql_offset, if present, is its offset in bytes.
//   - CodeTooLarge for a query that exceeds one of the server's limits.
//   - CodeUnavailable if a view has not caught up by the deadline.
//   - CodeUnsupported if the server does not have views, or is too old for [Query.At].
func (c *Client) Query(ctx context.Context, q Query) (*QueryResult, error) {
	result, err := c.query(ctx, q)
	if err == nil {
		c.logQueryWarnings(ctx, result)
	}
	return result, err
}

func (c *Client) query(ctx context.Context, q Query) (*QueryResult, error) {
	request, err := c.queryRequest(ctx, q)
	if err != nil {
		return nil, err
	}
	if c.shortQueries.has(q.SQL) {
		began := time.Now()
		if result, err := c.lookupQuery(ctx, request); result != nil || err != nil {
			return result, err
		}
		c.shortQueries.set(q.SQL, false)
		var cancel context.CancelFunc
		ctx, cancel = timeout(ctx, c.opts.Timeout-time.Since(began))
		defer cancel()
	}
	return unary(ctx, c, queryCall, func(ctx context.Context, conn Conn) (*QueryResult, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		began := time.Now()
		stream, err := startQuery(ctx, conn, request)
		if err != nil {
			return nil, err
		}
		result, parts, err := stream.receiveResult()
		c.shortQueries.set(q.SQL, err == nil && parts == 1 && time.Since(began) < shortQueryTime)
		return result, err
	})
}

// QueryBatches is like [Client.Query], but yields the rows in batches, so that a large result needs little memory. Each
// batch has the columns, and the last has the position and the warnings. The timeout covers the whole iteration, and a
// failure after the first batch is not retried.
func (c *Client) QueryBatches(ctx context.Context, q Query) iter.Seq2[*QueryResult, error] {
	return func(yield func(*QueryResult, error) bool) {
		request, err := c.queryRequest(ctx, q)
		if err != nil {
			yield(nil, err)
			return
		}
		ctx, release := timeout(ctx, c.opts.Timeout) // with a deadline, the stream outlives the call of unary
		defer release()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var stream *queryStream
		var addr string
		var complete bool
		batch, err := unary(ctx, c, queryCall, func(ctx context.Context, conn Conn) (batch *QueryResult, err error) {
			if stream, err = startQuery(ctx, conn, request); err != nil {
				return nil, err
			}
			addr, batch = conn.Target(), &QueryResult{}
			complete, err = stream.receivePart(batch)
			return batch, err
		})
		for err == nil {
			next := &QueryResult{Columns: batch.Columns, Typed: batch.Typed, At: batch.At}
			c.logQueryWarnings(ctx, batch)
			if !yield(batch, nil) || complete {
				return
			}
			batch = next
			complete, err = stream.receivePart(batch)
		}
		e, _ := errorOf(addr, err)
		yield(nil, e)
	}
}

// Watch yields the result of a query, and then a new result whenever it changes. The result may have up to 1,000 rows,
// and the query cannot read the table events. Watch reconnects until ctx is done, and yields the current result after
// each reconnect. It stops after yielding an error; see [Client.Query].
func (c *Client) Watch(ctx context.Context, q Query) iter.Seq2[*QueryResult, error] {
	return func(yield func(*QueryResult, error) bool) {
		request, err := c.queryRequest(ctx, q)
		if err == nil {
			request.Follow = true
			err = (&liveQuery{client: c, request: request, yield: yield}).run(ctx)
		}
		if err != nil {
			yield(nil, err)
		}
	}
}

// liveQuery is the state of a live query across reconnects.
type liveQuery struct {
	client       *Client
	request      *gestav1.QueryRequest
	yield        func(*QueryResult, error) bool
	accepted     bool // a server has sent a result
	failures     int  // since the last result
	authFailures authFailures
	outage       outage
}

// run follows the query until the caller stops, in which case it returns nil.
func (q *liveQuery) run(ctx context.Context) error {
	c := q.client
	for {
		n, token := c.nodes.current(), c.tokens.ensure(ctx)
		err := q.follow(ctx, n)
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return &Error{Code: CodeUnavailable, Message: "query " + interruptionText(ctx.Err()), cause: ctx.Err(), final: true}
		case c.ctx.Err() != nil:
			return closedError("")
		}
		e := c.failure(ctx, n.addr, queryCall, err)
		if q.authFailures.shouldRetry(ctx, c, e, token, q.accepted) {
			continue
		}
		q.failures++
		triedAll := q.failures%c.nodes.count() == 0
		if e.unimplemented && !triedAll { // during a rolling upgrade, another node may implement it
			c.nodes.skip(n)
			continue
		}
		if !e.retryable() || triedAll && (!c.everConnected.Load() || c.wrongServer(e, q.failures)) {
			return e
		}
		if c.nodes.markFailed(n); triedAll {
			_ = q.outage.wait(ctx, c.opts.Logger, "live query was interrupted; reconnecting", e) // the next attempt detects cancellation
		}
	}
}

// follow yields the results that one node sends.
func (q *liveQuery) follow(ctx context.Context, n *node) error {
	c := q.client
	ctx, cancel := context.WithCancel(withTraceMetadata(ctx))
	defer cancel()
	q.request.Tables = c.build.tableNames() // they can change when the build reconnects
	stream, err := startQuery(ctx, n.conn, q.request)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, c.health.watch(n, cancel))
	for {
		result, _, err := stream.receiveResult()
		if err != nil {
			return err
		}
		c.markResponded()
		c.affinity.succeeded()
		if n.lastResponse.touch(); !q.accepted {
			c.nodes.requestRefresh() // discover the other nodes, for failover
		}
		q.accepted, q.failures, q.authFailures = true, 0, 0
		if q.request.After != "" && result.Position != "" {
			q.request.After = result.Position // the next node must not return an older result
		}
		c.logQueryWarnings(ctx, result)
		if !q.yield(result, nil) {
			return nil
		}
	}
}

var queryDesc = grpc.StreamDesc{StreamName: "Query", ServerStreams: true}

// queryStream is a call of Queries.Query.
type queryStream struct {
	grpc.ClientStream
	request *gestav1.QueryRequest
	in      inFrame
}

func startQuery(ctx context.Context, conn Conn, request *gestav1.QueryRequest) (*queryStream, error) {
	data, err := proto.Marshal(request)
	if err != nil {
		return nil, &Error{Code: CodeInvalid, Message: "cannot encode the query: " + err.Error(), cause: err}
	}
	stream, err := conn.NewStream(ctx, &queryDesc, gestav1.Queries_Query_FullMethodName, grpc.ForceCodecV2(rawCodec{}))
	if err != nil {
		return nil, err
	}
	if err := stream.SendMsg(&outFrame{&data}); err != nil && err != io.EOF { // on io.EOF, RecvMsg returns the cause
		return nil, err
	}
	return &queryStream{ClientStream: stream, request: request}, stream.CloseSend()
}

// receivePart adds the next response to a result, and reports whether that completes it.
func (s *queryStream) receivePart(result *QueryResult) (complete bool, err error) {
	if err := s.RecvMsg(&s.in); errors.Is(err, io.EOF) {
		return false, &Error{Code: CodeUnavailable, Message: "the server ended the query before its result was complete"}
	} else if err != nil {
		return false, err
	}
	return result.addResponse(s.request, s.in.data)
}

// receiveResult returns the next whole result, and the number of its responses.
func (s *queryStream) receiveResult() (result *QueryResult, parts int, err error) {
	result = &QueryResult{}
	for complete := false; !complete; parts++ {
		if complete, err = s.receivePart(result); err != nil {
			return nil, 0, err
		}
	}
	return result, parts, nil
}

func columnsOf(messages []*gestav1.Column) []Column {
	columns := make([]Column, len(messages))
	for i, c := range messages {
		columns[i] = Column{Name: c.GetName(), Type: c.GetType()}
	}
	return columns
}
