package journal

import (
	"context"
	"errors"
	"iter"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/errs"
)

const (
	// underWay is how many events may be sent and not answered: enough to fill the server's batches. After a break
	// so many are compared with what has arrived.
	underWay = 2048
	// togetherMost and togetherBytes bound the events of one entity that go in one commit.
	togetherMost, togetherBytes = 128, 256 << 10
)

// Log is where the entities' events go.
type Log interface {
	// Newest is the newest event of all; its revision is 0 when there is none. ours: Append has brought it.
	Newest(ctx context.Context) (entity string, revision uint64, ours bool, err error)
	// Revision is that of an entity's newest event; 0: it has none.
	Revision(ctx context.Context, entity string) (uint64, error)
	// Append puts events of one entity on their way, behind all that were given before, and gives what waits until
	// they are durable. The first of them follows the entity's newest, or is the first that it has.
	Append(ctx context.Context, events []*Row) (wait func() error)
	// Entities gives all that have events, in the byte order of their ids.
	Entities(ctx context.Context) iter.Seq2[Entity, error]
	// Events counts all that there are.
	Events(ctx context.Context) (int64, error)
	// State is an entity's state after an event.
	State(ctx context.Context, entity string, revision uint64) (*cospb.StateWrapper, error)
}

// Entity is one with events.
type Entity struct {
	ID       string
	Revision uint64 // of its newest event
}

// Begin finds out where the log is. Errors: errs.Conflict when it has events of somebody else.
func (j *Journal) Begin(ctx context.Context, p *Plan, to Log) (*Sender, error) {
	s := &Sender{journal: j, plan: p, to: to, met: map[string]uint64{}}
	return s, s.begin(ctx)
}

// Import sends what the log does not have yet, and waits until it is durable. It gives how many events went now.
func (s *Sender) Import(ctx context.Context, step Step) (sent int64, err error) {
	s.step = step
	err = s.journal.Rows(ctx, s.behind, s.plan.Without, func(r *Row) error { return s.take(ctx, r) })
	if err == nil {
		err = s.settle(ctx)
	}
	return s.sent, err
}

// Sender sends events in the journal's order.
type Sender struct {
	journal *Journal
	plan    *Plan
	to      Log
	step    Step
	behind  int64 // what the log has for sure

	// Whole: the log has the journal's newest event already.
	Whole bool

	compare int               // how many events are still to be compared with what the log has
	met     map[string]uint64 // the newest revision that the log had of the entities among them
	group   []*Row            // events of one entity, to be sent together
	bytes   int
	flights []flight
	flying  int // events
	sent    int64
}

// flight is a commit that was sent.
type flight struct {
	events int
	last   int64 // ordering
	wait   func() error
}

// begin finds where an earlier import was. Events arrive in their order unless a leader falls; so those near the
// newest one are compared.
func (s *Sender) begin(ctx context.Context) error {
	entity, revision, ours, err := s.to.Newest(ctx)
	if err != nil || revision == 0 {
		return err
	}
	var at int64
	table := s.journal.table("event_journal")
	err = s.journal.tx.QueryRow(ctx, "SELECT ordering FROM "+table+" WHERE persistence_id = $1 AND sequence_number "+
		"= $2", entity, int64(revision)).Scan(&at)
	if !ours || errors.Is(err, pgx.ErrNoRows) {
		return errs.New(errs.Conflict, "server already has an event that is not from this journal (revision %d of entity %q); import into a server without entities", revision, entity)
	}
	if err != nil {
		return reading(err)
	}
	s.compare = 2 * underWay
	without := texts(s.plan.Without)
	for entity := range s.plan.Gaps {
		without = append(without, entity)
	}
	s.Whole = at >= s.plan.last
	return s.journal.row(ctx, `SELECT coalesce(min(ordering), 1) - 1 FROM (SELECT ordering FROM `+table+` j
		WHERE ordering <= $1 AND persistence_id <> ALL ($2) AND `+s.journal.kept()+` ORDER BY ordering DESC LIMIT $3) AS near`,
		[]any{at, without, underWay}, &s.behind)
}

func (s *Sender) take(ctx context.Context, r *Row) error {
	if r.Fault != nil {
		return errs.New(errs.Corrupt, "cannot decode revision %d of entity %q (ordering %d): %v", r.Revision,
			r.Entity, r.Ordering, r.Fault)
	}
	if r.Revision < s.plan.Gaps[r.Entity] {
		return nil
	}
	r.First = r.First || r.Revision == s.plan.Gaps[r.Entity]
	if there, err := s.arrived(ctx, r); there || err != nil {
		return err
	}
	if len(s.group) > 0 && (s.group[0].Entity != r.Entity || len(s.group) == togetherMost || s.bytes > togetherBytes) {
		if err := s.send(ctx); err != nil {
			return err
		}
	}
	s.group, s.bytes = append(s.group, r), s.bytes+r.Size()
	if !s.plan.pause[r.Ordering] {
		return nil
	}
	// A read side's cursor comes to stand here: what it has handled must all be before what it has not.
	return s.settle(ctx)
}

// settle waits until everything is there.
func (s *Sender) settle(ctx context.Context) error {
	if err := s.send(ctx); err != nil {
		return err
	}
	return s.wait(0)
}

// arrived reports whether an event came with an earlier import.
func (s *Sender) arrived(ctx context.Context, r *Row) (there bool, err error) {
	if s.compare == 0 {
		return false, nil
	}
	if s.compare--; s.compare == 0 {
		defer clear(s.met)
	}
	newest, known := s.met[r.Entity]
	if !known {
		if newest, err = s.to.Revision(ctx, r.Entity); err != nil {
			return false, err
		}
		s.met[r.Entity] = newest
	}
	return r.Revision <= newest, nil
}

func (s *Sender) send(ctx context.Context) error {
	if len(s.group) == 0 {
		return nil
	}
	if err := s.wait(underWay - len(s.group)); err != nil {
		return err
	}
	s.flights = append(s.flights, flight{len(s.group), s.group[len(s.group)-1].Ordering, s.to.Append(ctx, s.group)})
	s.flying += len(s.group)
	s.group, s.bytes = nil, 0
	return ctx.Err()
}

// wait waits until no more than so many events are under way.
func (s *Sender) wait(most int) error {
	for s.flying > most {
		f := s.flights[0]
		if err := f.wait(); err != nil {
			return err
		}
		s.flights, s.flying, s.sent = s.flights[1:], s.flying-f.events, s.sent+int64(f.events)
		s.step(s.sent, s.journal.share(f.last))
	}
	return nil
}
