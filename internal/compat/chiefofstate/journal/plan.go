package journal

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/errs"
)

// mostFaults is how many entities with a fault are named; more are counted.
const mostFaults = 20

// mostGaps bounds the entities of which an event is missing between others: more than that is no journal.
const mostGaps = 10_000

// Plan is what there is to import.
type Plan struct {
	Events    int64
	Entities  int64
	ReadSides []*ReadSide
	// Without are the entities that are left out because somebody says so.
	Without []string
	// Gaps are entities of which an event is missing between others: only what is behind it comes, from this
	// revision on.
	Gaps map[string]uint64
	// LeftOut are the events before the gaps.
	LeftOut int64

	last  int64          // the place of the newest
	pause map[int64]bool // the places of read sides, where everything must have arrived before more is sent
}

// Step says how far something is: a number of events, and the share of the whole.
type Step func(events int64, share float64)

// Plan reads everything once, so that what cannot come is known before anything is written. tags is COS_NUM_SHARDS
// as it will be. The error of events that cannot be read is errs.Invalid and names them.
func (j *Journal) Plan(ctx context.Context, tags int, without []string, step Step) (*Plan, error) {
	p := &Plan{Without: without, pause: map[int64]bool{}}
	var err error
	if p.Gaps, err = j.gaps(ctx, without); err != nil {
		return nil, err
	}
	if p.ReadSides, err = j.ReadSides(ctx, tags); err != nil {
		return nil, err
	}
	var faults faults
	err = j.Rows(ctx, 0, without, func(r *Row) error {
		if r.Fault != nil {
			faults.add(r)
			return nil
		}
		if r.Revision < p.Gaps[r.Entity] {
			p.LeftOut++
			return nil
		}
		p.Events, p.last = p.Events+1, r.Ordering
		if r.First || r.Revision == p.Gaps[r.Entity] {
			p.Entities++
		}
		tag := Tag(r.Entity, tags)
		for _, s := range p.ReadSides {
			s.follow(r, tag)
		}
		step(p.Events, j.share(r.Ordering))
		return nil
	})
	if err == nil {
		err = faults.err()
	}
	for _, s := range p.ReadSides {
		for _, place := range s.Places {
			p.pause[place.Ordering] = true
		}
	}
	return p, err
}

// share is how much of the journal is before a place.
func (j *Journal) share(ordering int64) float64 {
	return float64(ordering-j.First+1) / float64(j.Last-j.First+1)
}

// gaps finds the entities of which an event is missing between others, and the first revision behind the last such
// place.
func (j *Journal) gaps(ctx context.Context, without []string) (map[string]uint64, error) {
	rows, err := j.tx.Query(ctx, `SELECT persistence_id, max(sequence_number) FROM (
		SELECT persistence_id, sequence_number,
			lag(sequence_number) OVER (PARTITION BY persistence_id ORDER BY sequence_number) AS before
		FROM `+j.table("event_journal")+` j WHERE persistence_id <> ALL ($1) AND `+j.kept()+`) AS steps
		WHERE before <> sequence_number - 1 GROUP BY persistence_id LIMIT $2`, texts(without), mostGaps+1)
	if err != nil {
		return nil, reading(err)
	}
	defer rows.Close()
	found := map[string]uint64{}
	for rows.Next() {
		var entity string
		var revision int64
		if err := rows.Scan(&entity, &revision); err != nil {
			return nil, reading(err)
		}
		found[entity] = uint64(revision)
	}
	if len(found) > mostGaps {
		return nil, errs.New(errs.Invalid, "more than %d entities have gaps in their events; table event_journal is corrupt, so restore it from a backup", mostGaps)
	}
	return found, reading(rows.Err())
}

// faults are events that cannot be read: the first of each of the first entities.
type faults struct {
	entities map[string]bool
	text     string
}

func (f *faults) add(r *Row) {
	if f.entities[r.Entity] || len(f.entities) > mostFaults {
		return
	}
	if f.entities == nil {
		f.entities = map[string]bool{}
	}
	if f.entities[r.Entity] = true; len(f.entities) <= mostFaults {
		f.text += fmt.Sprintf("\nentity %q, revision %d (ordering %d): %v", r.Entity, r.Revision, r.Ordering, r.Fault)
	} else {
		f.text += "\nand others"
	}
}

func (f *faults) err() error {
	if len(f.entities) == 0 {
		return nil
	}
	return errs.New(errs.Invalid, "some events cannot be decoded:%s", f.text)
}
