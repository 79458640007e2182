package journal

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// maxDecodeErrors limits how many entities with undecodable events are named in an error.
const maxDecodeErrors = 20

// maxGaps limits the number of entities with missing revisions. A journal with more is considered corrupt.
const maxGaps = 10_000

// Plan describes the data to import.
type Plan struct {
	Events    int64
	Entities  int64
	ReadSides []*ReadSide
	// Excluded lists the entities that the operator excluded.
	Excluded []string
	// Gaps maps each entity with missing revisions to the first revision after its last gap. Only events from that
	// revision on are imported.
	Gaps map[string]uint64
	// Skipped counts the events skipped because they precede a gap.
	Skipped int64

	last     int64          // ordering of the latest event to import
	barriers map[int64]bool // read side checkpoints, at which the sender must flush before continuing
}

// ProgressFunc is a progress callback. It receives an event count and the fraction completed.
type ProgressFunc func(events int64, fraction float64)

// Plan scans the whole journal, so that problems are found before anything is written. tags is the value of
// COS_NUM_SHARDS after the import. If events cannot be decoded, it returns an errs.Invalid error that lists them.
func (j *Journal) Plan(ctx context.Context, tags int, excluded []string, step ProgressFunc) (*Plan, error) {
	p := &Plan{Excluded: excluded, barriers: map[int64]bool{}}
	var err error
	if p.Gaps, err = j.gaps(ctx, excluded); err != nil {
		return nil, err
	}
	if p.ReadSides, err = j.ReadSides(ctx, tags); err != nil {
		return nil, err
	}
	var faults decodeErrors
	err = j.Rows(ctx, 0, excluded, func(r *Row) error {
		if r.DecodeErr != nil {
			faults.add(r)
			return nil
		}
		if r.Revision < p.Gaps[r.Entity] {
			p.Skipped++
			return nil
		}
		p.Events, p.last = p.Events+1, r.Ordering
		if r.First || r.Revision == p.Gaps[r.Entity] {
			p.Entities++
		}
		tag := Tag(r.Entity, tags)
		for _, s := range p.ReadSides {
			s.advance(r, tag)
		}
		step(p.Events, j.progress(r.Ordering))
		return nil
	})
	if err == nil {
		err = faults.err()
	}
	for _, s := range p.ReadSides {
		for _, place := range s.Positions {
			p.barriers[place.Ordering] = true
		}
	}
	return p, err
}

// progress returns the fraction of the journal up to an ordering.
func (j *Journal) progress(ordering int64) float64 {
	return float64(ordering-j.First+1) / float64(j.Last-j.First+1)
}

// gaps returns, for each entity with missing revisions, the first revision after its last gap.
func (j *Journal) gaps(ctx context.Context, excluded []string) (map[string]uint64, error) {
	rows, err := j.tx.Query(ctx, `SELECT persistence_id, max(sequence_number) FROM (
		SELECT persistence_id, sequence_number,
			lag(sequence_number) OVER (PARTITION BY persistence_id ORDER BY sequence_number) AS before
		FROM `+j.table("event_journal")+` j WHERE persistence_id <> ALL ($1) AND `+j.importFilter()+`) AS steps
		WHERE before <> sequence_number - 1 GROUP BY persistence_id LIMIT $2`, nonNil(excluded), maxGaps+1)
	if err != nil {
		return nil, dbError(err)
	}
	defer rows.Close()
	found := map[string]uint64{}
	for rows.Next() {
		var entity string
		var revision int64
		if err := rows.Scan(&entity, &revision); err != nil {
			return nil, dbError(err)
		}
		found[entity] = uint64(revision)
	}
	if len(found) > maxGaps {
		return nil, errs.New(errs.Invalid, "more than %d entities have gaps in their events; table event_journal is corrupt, so restore it from a backup", maxGaps)
	}
	return found, dbError(rows.Err())
}

// decodeErrors collects the first undecodable event of up to maxDecodeErrors entities.
type decodeErrors struct {
	entities map[string]bool
	text     string
}

func (f *decodeErrors) add(r *Row) {
	if f.entities[r.Entity] || len(f.entities) > maxDecodeErrors {
		return
	}
	if f.entities == nil {
		f.entities = map[string]bool{}
	}
	if f.entities[r.Entity] = true; len(f.entities) <= maxDecodeErrors {
		f.text += fmt.Sprintf("\nentity %q, revision %d (ordering %d): %v", r.Entity, r.Revision, r.Ordering, r.DecodeErr)
	} else {
		f.text += "\nand others"
	}
}

func (f *decodeErrors) err() error {
	if len(f.entities) == 0 {
		return nil
	}
	return errs.New(errs.Invalid, "some events cannot be decoded:%s", f.text)
}
