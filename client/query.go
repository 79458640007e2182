package client

import (
	"context"
	"errors"
	"io"
	"iter"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Query is one read-only SQL statement over views and the table events. By default, it sees every write that was
// acknowledged before it began.
type Query struct {
	// SQL is the statement, in SQLite's dialect.
	SQL string
	// Params has the values of the positional parameters (?), and Named those of the named ones (:name). A value is nil,
	// a string, number, bool, time.Time, [Decimal] or []byte. An encoding.TextMarshaler is sent as text, and any other
	// value as JSON.
	Params []any
	Named  map[string]any
	// After makes the query see at least this position, without contacting the leader.
	After string
	// Stale uses the node's local data, which may miss recent writes. It works without a leader.
	Stale bool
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
	Warnings []string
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
//   - CodeUnsupported if the server does not have views.
func (c *Client) Query(ctx context.Context, q Query) (*QueryResult, error) {
	request, err := q.request()
	if err != nil {
		return nil, err
	}
	return unary(ctx, c, queryCall, func(ctx context.Context, conn Conn) (*QueryResult, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := gestav1.NewQueriesClient(conn).Query(ctx, request)
		if err != nil {
			return nil, err
		}
		return receiveResult(stream)
	})
}

// QueryBatches is like [Client.Query], but yields the rows in batches, so that a large result needs little memory. Each
// batch has the columns, and the last has the position and the warnings. The timeout covers the whole iteration, and a
// failure after the first batch is not retried.
func (c *Client) QueryBatches(ctx context.Context, q Query) iter.Seq2[*QueryResult, error] {
	return func(yield func(*QueryResult, error) bool) {
		request, err := q.request()
		if err != nil {
			yield(nil, err)
			return
		}
		ctx, release := timeout(ctx, c.opts.Timeout) // with a deadline, the stream outlives the call of unary
		defer release()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var stream queryStream
		var addr string
		m, err := unary(ctx, c, queryCall, func(ctx context.Context, conn Conn) (_ *gestav1.QueryResponse, err error) {
			if stream, err = gestav1.NewQueriesClient(conn).Query(ctx, request); err != nil {
				return nil, err
			}
			addr = conn.Target()
			return receivePart(stream)
		})
		columns := columnsOf(m.GetColumns())
		for err == nil {
			batch := &QueryResult{Columns: columns}
			if err = batch.add(m); err != nil {
				break
			}
			if !yield(batch, nil) || m.GetComplete() {
				return
			}
			m, err = receivePart(stream)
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
		request, err := q.request()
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
			return &Error{Code: CodeUnavailable, Message: "query canceled: " + ctx.Err().Error(), cause: ctx.Err(), final: true}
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
	stream, err := gestav1.NewQueriesClient(n.conn).Query(ctx, q.request)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, c.health.watch(n, cancel))
	for {
		result, err := receiveResult(stream)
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
		if !q.yield(result, nil) {
			return nil
		}
	}
}

type queryStream = grpc.ServerStreamingClient[gestav1.QueryResponse]

// receivePart returns the next response of a result that is not yet complete.
func receivePart(stream queryStream) (*gestav1.QueryResponse, error) {
	m, err := stream.Recv()
	if errors.Is(err, io.EOF) {
		return nil, &Error{Code: CodeUnavailable, Message: "the server ended the query before its result was complete"}
	}
	return m, err
}

// receiveResult returns the next whole result.
func receiveResult(stream queryStream) (*QueryResult, error) {
	result := &QueryResult{}
	for {
		m, err := receivePart(stream)
		if err != nil {
			return nil, err
		}
		if result.Columns == nil {
			result.Columns = columnsOf(m.GetColumns())
		}
		if err := result.add(m); err != nil {
			return nil, err
		}
		if m.GetComplete() {
			return result, nil
		}
	}
}

func columnsOf(messages []*gestav1.Column) []Column {
	columns := make([]Column, len(messages))
	for i, c := range messages {
		columns[i] = Column{Name: c.GetName(), Type: c.GetType()}
	}
	return columns
}
