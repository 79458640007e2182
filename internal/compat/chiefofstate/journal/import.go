package journal

import (
	"context"
	"errors"
	"iter"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

const (
	// maxInFlight limits unacknowledged events, and is large enough to fill the server's batches. A resumed import
	// rechecks this many events before the latest one in the log.
	maxInFlight = 2048
	// maxCommitEvents and maxCommitBytes limit the events of one entity that are grouped into a commit.
	maxCommitEvents, maxCommitBytes = 128, 256 << 10
)

// Log is the destination of an import.
type Log interface {
	// Newest returns the latest event of any entity, with revision 0 if there is none. imported reports whether Append
	// wrote it.
	Newest(ctx context.Context) (entity string, revision uint64, imported bool, err error)
	// Revision returns the revision of an entity's latest event, or 0 if it has none.
	Revision(ctx context.Context, entity string) (uint64, error)
	// Append sends events of one entity, ordered after all earlier calls, and returns a function that waits until they
	// are durable. The first event must follow the entity's latest event, if it has one.
	Append(ctx context.Context, events []*Row) (wait func() error)
	// Entities yields all entities that have events, in byte order of their IDs.
	Entities(ctx context.Context) iter.Seq2[Entity, error]
	// Events returns the total number of events.
	Events(ctx context.Context) (int64, error)
	// State returns an entity's state at a revision.
	State(ctx context.Context, entity string, revision uint64) (*cospb.StateWrapper, error)
}

// Entity identifies an entity that has events.
type Entity struct {
	ID       string
	Revision uint64 // of its latest event
}

// Begin returns a Sender that resumes after any earlier import. It returns errs.Conflict if the log has events that did
// not come from this journal.
func (j *Journal) Begin(ctx context.Context, p *Plan, to Log) (*Sender, error) {
	s := &Sender{journal: j, plan: p, log: to, revisions: map[string]uint64{}}
	return s, s.begin(ctx)
}

// Import sends the events that the log lacks, waits until they are durable, and returns their number.
func (s *Sender) Import(ctx context.Context, step ProgressFunc) (sent int64, err error) {
	s.progress = step
	err = s.journal.Rows(ctx, s.resumeAfter, s.plan.Excluded, func(r *Row) error { return s.add(ctx, r) })
	if err == nil {
		err = s.flush(ctx)
	}
	return s.sent, err
}

// Sender appends events to the log in journal order.
type Sender struct {
	journal     *Journal
	plan        *Plan
	log         Log
	progress    ProgressFunc
	resumeAfter int64 // all events up to this ordering are known to be imported

	// Complete reports whether the log already has the journal's latest event.
	Complete bool

	toCheck   int               // number of events still to be checked against the log
	revisions map[string]uint64 // latest revision in the log of each entity checked so far
	group     []*Row            // events of one entity, pending as one commit
	bytes     int
	pending   []pendingCommit
	inFlight  int // number of unacknowledged events
	sent      int64
}

// pendingCommit is a commit that has been sent but not acknowledged.
type pendingCommit struct {
	events int
	last   int64 // ordering of its last event
	wait   func() error
}

// begin finds where an earlier import stopped. A failover can disturb the order in which events arrive, so the events
// near the latest one are checked individually.
func (s *Sender) begin(ctx context.Context) error {
	entity, revision, imported, err := s.log.Newest(ctx)
	if err != nil || revision == 0 {
		return err
	}
	var at int64
	table := s.journal.table("event_journal")
	err = s.journal.tx.QueryRow(ctx, "SELECT ordering FROM "+table+" WHERE persistence_id = $1 AND sequence_number "+
		"= $2", entity, int64(revision)).Scan(&at)
	if !imported || errors.Is(err, pgx.ErrNoRows) {
		return errs.New(errs.Conflict, "server already has an event that is not from this journal (revision %d of entity %q); import into a server without entities", revision, entity)
	}
	if err != nil {
		return dbError(err)
	}
	s.toCheck = 2 * maxInFlight
	excluded := nonNil(s.plan.Excluded)
	for entity := range s.plan.Gaps {
		excluded = append(excluded, entity)
	}
	s.Complete = at >= s.plan.last
	return s.journal.row(ctx, `SELECT coalesce(min(ordering), 1) - 1 FROM (SELECT ordering FROM `+table+` j
		WHERE ordering <= $1 AND persistence_id <> ALL ($2) AND `+s.journal.importFilter()+` ORDER BY ordering DESC LIMIT $3) AS near`,
		[]any{at, excluded, maxInFlight}, &s.resumeAfter)
}

func (s *Sender) add(ctx context.Context, r *Row) error {
	if r.DecodeErr != nil {
		return errs.New(errs.Corrupt, "cannot decode revision %d of entity %q (ordering %d): %v", r.Revision,
			r.Entity, r.Ordering, r.DecodeErr)
	}
	if r.Revision < s.plan.Gaps[r.Entity] {
		return nil
	}
	r.First = r.First || r.Revision == s.plan.Gaps[r.Entity]
	if there, err := s.alreadyImported(ctx, r); there || err != nil {
		return err
	}
	if len(s.group) > 0 && (s.group[0].Entity != r.Entity || len(s.group) == maxCommitEvents || s.bytes > maxCommitBytes) {
		if err := s.send(ctx); err != nil {
			return err
		}
	}
	s.group, s.bytes = append(s.group, r), s.bytes+r.Size()
	if !s.plan.barriers[r.Ordering] {
		return nil
	}
	// A read side's cursor will be placed here, so all events that it has handled must precede all that it has not.
	return s.flush(ctx)
}

// flush sends the pending events and waits until all commits are durable.
func (s *Sender) flush(ctx context.Context) error {
	if err := s.send(ctx); err != nil {
		return err
	}
	return s.wait(0)
}

// alreadyImported reports whether an earlier import wrote r.
func (s *Sender) alreadyImported(ctx context.Context, r *Row) (there bool, err error) {
	if s.toCheck == 0 {
		return false, nil
	}
	if s.toCheck--; s.toCheck == 0 {
		defer clear(s.revisions)
	}
	newest, known := s.revisions[r.Entity]
	if !known {
		if newest, err = s.log.Revision(ctx, r.Entity); err != nil {
			return false, err
		}
		s.revisions[r.Entity] = newest
	}
	return r.Revision <= newest, nil
}

func (s *Sender) send(ctx context.Context) error {
	if len(s.group) == 0 {
		return nil
	}
	if err := s.wait(maxInFlight - len(s.group)); err != nil {
		return err
	}
	s.pending = append(s.pending, pendingCommit{len(s.group), s.group[len(s.group)-1].Ordering, s.log.Append(ctx, s.group)})
	s.inFlight += len(s.group)
	s.group, s.bytes = nil, 0
	return ctx.Err()
}

// wait blocks until at most limit events are in flight.
func (s *Sender) wait(limit int) error {
	for s.inFlight > limit {
		f := s.pending[0]
		if err := f.wait(); err != nil {
			return err
		}
		s.pending, s.inFlight, s.sent = s.pending[1:], s.inFlight-f.events, s.sent+int64(f.events)
		s.progress(s.sent, s.journal.progress(f.last))
	}
	return nil
}
