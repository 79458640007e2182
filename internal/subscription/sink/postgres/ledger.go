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

// Ledger is a subscription's way into a database. It may be used for several lanes at once.
type Ledger struct {
	pools *Pools
	pool  *pool
	url   string
	to    *resource.Postgres
	plan  *sqlsink.Plan
	// known is what the catalogue said last of the user's table.
	known atomic.Pointer[table]
	// takes are the parameters of the user's statements, as the server understands them.
	takes atomic.Pointer[[][]column]
	// live is the quoted name of the declared table, while another one is filled beside it; else "".
	live string
}

var _ subscription.Ledger = (*Ledger)(nil)

// Open makes a subscription's ledger. url is the address, with its secrets in place. It connects when it is first used; an error is one of
// the declaration.
func (p *Pools) Open(s *resource.Subscription, url string) (*Ledger, error) {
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
	return &Ledger{pools: p, pool: of, url: url, to: to, plan: plan}, nil
}

// Close lets go of the connections, unless others use them.
func (l *Ledger) Close() { l.pools.leave(l.url) }

func (l *Ledger) session(ctx context.Context) (session, error) {
	c, err := l.pool.Acquire(ctx)
	return session{c}, err
}

// Load waits for transactions that hold the lane's row, and gives it. The row comes with a failure whose fault is FaultStop too: a Commit
// with it goes on with the table as it is.
func (l *Ledger) Load(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	s, err := l.session(ctx)
	if err != nil {
		return subscription.Row{}, l.failure(err)
	}
	defer s.leave()
	row, err := l.load(ctx, s, lane)
	return row, l.failure(err)
}

func (l *Ledger) load(ctx context.Context, s session, lane subscription.Lane) (subscription.Row, error) {
	if err := l.makeOwn(ctx, s); err != nil {
		return subscription.Row{}, err
	}
	if _, err := s.run(ctx, l.ensure(lane)); err != nil {
		return subscription.Row{}, err
	}
	r, err := l.lock(ctx, s, lane, true)
	if err == nil && !r.Paused && r.lost() {
		err = l.lose(ctx, s, lane, r)
	}
	if err == nil {
		l.known.Store(nil) // not before: a worker of another lane could make a table anew that a person is asked about
		l.takes.Store(nil)
		_, err = s.run(ctx, query{sql: "commit"})
	}
	if err == nil && !r.Paused && !l.plan.Own() && r.now == "" {
		_, err = l.prepare(ctx, s, nil)
	}
	return r.Row, err
}

// Commit writes the effects of events and the next cursor.
func (l *Ledger) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	s, err := l.session(ctx)
	if err != nil {
		return l.failure(err)
	}
	defer s.leave()
	e, err := l.commit(ctx, s, lane, known, next, events)
	return l.blame(ctx, s, e, l.failure(err))
}

func (l *Ledger) commit(ctx context.Context, s session, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) (*effects, error) {
	if known.Lost {
		l.known.Store(nil)
	}
	locking := l.lockAside(ctx, s, lane)
	defer func() { _, _ = locking() }() // after a panic, the session must be idle before it is released
	e, err := l.effects(lane, events)
	r, failed := locking()
	if err = cmp.Or(err, failed, r.moved(known, len(events) > 0)); err != nil {
		return e, err
	}
	if !e.recall() { // what is missing is made before a batch, never within one
		s.rollback()
		if err := e.learn(ctx, s); err != nil {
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
	return e, l.finish(ctx, s, append(all, l.move(lane, next, r.now)))
}

// lockAside locks the row while something is done that needs no server.
func (l *Ledger) lockAside(ctx context.Context, s session, lane subscription.Lane) (wait func() (*locked, error)) {
	var r *locked
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer errs.Recover(&err)
		r, err = l.lock(ctx, s, lane, false)
	}()
	return func() (*locked, error) {
		<-done
		return r, err
	}
}

// finish runs the statements of a batch and commits.
func (l *Ledger) finish(ctx context.Context, s session, all []query) error {
	answers, err := s.run(ctx, append(all, query{sql: "commit"})...)
	switch {
	case err != nil && unanswered(err):
		return fmt.Errorf("%w: %s", subscription.ErrUnknown, l.pool.words.Cut(err.Error()))
	case replaced(err):
		return subscription.ErrMoved
	case err != nil:
		return err
	}
	if tag := answers[len(answers)-1].CommandTag.String(); tag != "COMMIT" {
		return fmt.Errorf("the transaction was not committed: the server returned %s", tag)
	}
	return nil
}

// explain adds to a refusal what a person can do.
func (l *Ledger) explain(err error) error {
	var said *pgconn.PgError
	if errors.As(err, &said) && said.Code == "42501" {
		schema, _ := names(l.plan.Table)
		if schema == "" {
			schema = "public"
		}
		said.Hint = fmt.Sprintf("to grant access, run: GRANT USAGE, CREATE ON SCHEMA %s TO %s", quote(schema), quote(l.pool.user))
	}
	return err
}
