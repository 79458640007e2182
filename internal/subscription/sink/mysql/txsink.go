package mysql

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// TxSink writes a subscription's events to a database. It may be used by several lanes concurrently.
type TxSink struct {
	pools    *Pools
	pool     *pool
	url      string
	database string
	to       *resource.MySQL
	plan     *sqlsink.Plan
	// known caches the catalog's description of the target table.
	known atomic.Pointer[table]
	// calls caches the custom statements after the server has validated them.
	calls atomic.Pointer[[]call]
	// live is the name of the live table while this sink fills a shadow table, and "" otherwise.
	live string
}

var _ subscription.TxSink = (*TxSink)(nil)

// Open returns the sink for a subscription. url is the database URL with its secrets resolved. The sink connects on
// first use. An error means that the definition is invalid.
func (p *Pools) Open(s *resource.Subscription, url string) (*TxSink, error) {
	const at = "to.mysql"
	to := s.To.MySQL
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
	l := &TxSink{pools: p, pool: of, url: url, to: to, plan: plan}
	if l.database, _ = splitName(plan.Table); l.database == "" {
		l.database = of.database
	}
	if l.database == "" {
		l.Close()
		const field = at + ".url"
		return nil, errs.New(errs.Invalid, field+" does not specify a database; use mysql://user@host/database").
			With("field", field)
	}
	return l, nil
}

// Close releases the sink's reference to the connection pool.
func (l *TxSink) Close() { l.pools.release(l.url) }

func (l *TxSink) session(ctx context.Context) (session, error) {
	c, err := l.pool.Conn(ctx)
	if err != nil {
		return session{}, err
	}
	s := session{Conn: c, pool: l.pool, generation: l.pool.renewed.Load(), committed: new(bool)}
	if s.info, err = l.pool.detectServer(ctx, s); err != nil {
		_ = c.Close()
	}
	return s, err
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
	r, err := l.lock(ctx, s, lane, true)
	if err == nil && !r.Paused && r.lost() {
		err = l.handleLostTable(ctx, s, lane, r)
	}
	if err == nil {
		// not earlier, or another lane could recreate a lost table that awaits an operator's decision
		l.known.Store(nil)
		l.calls.Store(nil)
		err = s.run(ctx, "commit")
	}
	if err == nil && !r.Paused && !l.plan.Custom() {
		_, err = l.prepare(ctx, s, nil)
	}
	return r.Row, err
}

// Commit writes the events and the next checkpoint in one transaction.
func (l *TxSink) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte,
	events []subscription.Event) error {
	s, err := l.session(ctx)
	if err != nil {
		return l.failure(err)
	}
	defer s.release()
	return l.recheckFailure(ctx, s, l.failure(l.commit(ctx, s, lane, known, next, events)))
}

func (l *TxSink) commit(ctx context.Context, s session, lane subscription.Lane, known subscription.Row, next []byte,
	events []subscription.Event) error {
	if known.Lost {
		l.known.Store(nil)
	}
	locking := l.lockAsync(ctx, s, lane)
	defer func() { _, _ = locking() }() // after a panic, the session must be idle before it is released
	e, err := l.effects(lane, events)
	r, failed := locking()
	if err = cmp.Or(err, failed, r.moved(known, len(events) > 0)); err != nil {
		return err
	}
	if !e.useCachedSchema(s) { // DDL runs before a batch, never within one
		s.rollback()
		if err := e.loadSchema(ctx, s); err != nil {
			return err
		}
		r, err = l.lock(ctx, s, lane, false)
		if err = cmp.Or(err, r.moved(known, len(events) > 0)); err != nil {
			return err
		}
	}
	if e.calls != nil {
		return e.callAll(ctx, s, l.updateCheckpoint(lane, next, r.currentMark))
	}
	w := &script{limit: min(s.info.packet/2, maxPacketBytes)}
	if e.batch != nil {
		if err := e.write(ctx, s, w); err != nil {
			return err
		}
	}
	w.add(l.updateCheckpoint(lane, next, r.currentMark))
	return l.finish(ctx, s, w)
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

// finish runs the remaining statements of a batch and commits.
func (l *TxSink) finish(ctx context.Context, s session, w *script) error {
	w.add("commit")
	w.flush()
	last := w.packets[len(w.packets)-1]
	w.packets = w.packets[:len(w.packets)-1]
	if err := w.send(ctx, s); err != nil {
		return err
	}
	err := s.run(ctx, last)
	if err != nil && outcomeUnknown(err) {
		return fmt.Errorf("%w: %s", subscription.ErrUnknown, l.pool.secrets.Redact(err.Error()))
	}
	*s.committed = err == nil
	return err
}
