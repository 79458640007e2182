package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// TxSink writes a subscription's events to a database. It may be used by several lanes concurrently.
type TxSink struct {
	pools *Pools
	pool  *pool
	url   string
	to    *resource.Postgres
	plan  *sqlsink.Plan
	// known caches the catalog's description of the target table.
	known atomic.Pointer[table]
	// paramTypes caches the parameter types that the server inferred for the custom statements.
	paramTypes atomic.Pointer[[][]column]
	// live is the quoted name of the live table while this sink fills a shadow table, and "" otherwise.
	live string
}

var _ subscription.TxSink = (*TxSink)(nil)

// Open returns the sink for a subscription. url is the database URL with its secrets resolved. The sink connects on
// first use. An error means that the definition is invalid.
func (p *Pools) Open(s *resource.Subscription, url string) (*TxSink, error) {
	const at = "to.postgres"
	to := s.To.Postgres
	plan, err := sqlsink.Compile(&to.Table, at, s.WithState)
	if err != nil {
		return nil, err
	}
	if err := checkNames(plan, at); err != nil {
		return nil, err
	}
	of, err := p.open(url, to.URL.Secret != "")
	if err != nil {
		return nil, err
	}
	return &TxSink{pools: p, pool: of, url: url, to: to, plan: plan}, nil
}

// Close releases the sink's reference to the connection pool.
func (l *TxSink) Close() { l.pools.release(l.url) }

func (l *TxSink) session(ctx context.Context) (session, error) {
	c, err := l.pool.Acquire(ctx)
	return session{c}, err
}

// Load returns the lane's row, after waiting for any transaction that has locked it. It also returns the row with a
// FaultStop failure. Passing that row to Commit continues with the table in its current state.
func (l *TxSink) Load(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	s, err := l.session(ctx)
	if err != nil {
		return subscription.Row{}, l.failure(err)
	}
	defer s.release()
	row, err := l.load(ctx, s, lane)
	return row, l.failure(err)
}

func (l *TxSink) load(ctx context.Context, s session, lane subscription.Lane) (subscription.Row, error) {
	if err := l.createInternalTables(ctx, s); err != nil {
		return subscription.Row{}, err
	}
	if _, err := s.run(ctx, l.ensure(lane)); err != nil {
		return subscription.Row{}, err
	}
	r, err := l.lock(ctx, s, lane, true)
	if err == nil && !r.Paused && r.lost() {
		err = l.handleLostTable(ctx, s, lane, r)
	}
	if err == nil {
		// not earlier, or another lane could recreate a lost table that awaits an operator's decision
		l.known.Store(nil)
		l.paramTypes.Store(nil)
		_, err = s.run(ctx, query{sql: "commit"})
	}
	if err == nil && !r.Paused && !l.plan.Custom() && r.currentOID == "" {
		_, err = l.prepare(ctx, s, nil)
	}
	return r.Row, err
}

// Commit writes the events and the next checkpoint in one transaction.
func (l *TxSink) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	s, err := l.session(ctx)
	if err != nil {
		return l.failure(err)
	}
	defer s.release()
	e, err := l.commit(ctx, s, lane, known, next, events)
	return l.recheckFailure(ctx, s, e, l.failure(err))
}

func (l *TxSink) commit(ctx context.Context, s session, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) (*effects, error) {
	if known.Lost {
		l.known.Store(nil)
	}
	locking := l.lockAsync(ctx, s, lane)
	defer func() { _, _ = locking() }() // after a panic, the session must be idle before it is released
	e, err := l.effects(lane, events)
	r, failed := locking()
	if err = cmp.Or(err, failed, r.moved(known, len(events) > 0)); err != nil {
		return e, err
	}
	if !e.useCachedSchema() { // DDL runs before a batch, never within one
		s.rollback()
		if err := e.loadSchema(ctx, s); err != nil {
			return e, err
		}
		r, err = l.lock(ctx, s, lane, false)
		if err = cmp.Or(err, r.moved(known, len(events) > 0)); err != nil {
			return e, err
		}
	}
	all, err := e.statements(ctx, s)
	if err != nil {
		return e, err
	}
	return e, l.finish(ctx, s, append(all, l.updateCheckpoint(lane, next, r.currentOID)))
}

// lockAsync locks the row in the background, so that events can be mapped during the round trip.
func (l *TxSink) lockAsync(ctx context.Context, s session, lane subscription.Lane) (wait func() (*lockedRow, error)) {
	var r *lockedRow
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer errs.Recover(&err)
		r, err = l.lock(ctx, s, lane, false)
	}()
	return func() (*lockedRow, error) {
		<-done
		return r, err
	}
}

// finish runs the statements of a batch and commits.
func (l *TxSink) finish(ctx context.Context, s session, all []query) error {
	results, err := s.run(ctx, append(all, query{sql: "commit"})...)
	switch {
	case err != nil && outcomeUnknown(err):
		return fmt.Errorf("%w: %s", subscription.ErrUnknown, l.pool.secrets.Redact(err.Error()))
	case replaced(err):
		return subscription.ErrMoved
	case err != nil:
		return err
	}
	if tag := results[len(results)-1].CommandTag.String(); tag != "COMMIT" {
		return fmt.Errorf("the transaction was not committed: the server returned %s", tag)
	}
	return nil
}

// addGrantHint adds the required GRANT statement to a permission error.
func (l *TxSink) addGrantHint(err error) error {
	var dbErr *pgconn.PgError
	if errors.As(err, &dbErr) && dbErr.Code == "42501" {
		schema, _ := splitName(l.plan.Table)
		if schema == "" {
			schema = "public"
		}
		dbErr.Hint = fmt.Sprintf("to grant access, run: GRANT USAGE, CREATE ON SCHEMA %s TO %s", quote(schema), quote(l.pool.user))
	}
	return err
}
