package restore

import (
	"cmp"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/olddata"
)

// The cause of a record that the restored logs lack determines whether it is repeated:
//
//	named, unknown   always
//	owner            if the stream contains the anchor
//	copy             if the input's tombstone is restored
//	deletion         never
//
// The plan omits a record whose anchor or input is beyond the cut. The first start looks the others up, because only a
// running node can tell which events are readable.

// Erasure is an erasure that the restored logs lack.
type Erasure struct {
	datadir.Repetition
	// Timeline is the timeline on which the erasure was requested.
	Timeline string `json:"timeline"`
	// Blocked is the reason why an event cannot be erased by itself at the restored time.
	Blocked string `json:"blocked,omitempty"`
	// Source names a source that may ingest the erased events again when it is resumed.
	Source string `json:"source,omitempty"`

	// renewed is the time of the newest request for the same events, which the receipt shows.
	renewed time.Time
}

func newErasure(c *repository.Erasure) Erasure {
	e := Erasure{Timeline: c.Timeline, renewed: c.Requested.UTC()}
	e.UndoneErasure = datadir.UndoneErasure{Topic: c.Topic, Key: c.Key, Event: c.Event}
	e.Requested = e.renewed
	e.Cause = c.Cause
	switch c.Cause {
	case event.CauseOwner:
		e.Anchor = c.Anchor.UTC()
		e.AnchorOffset = c.AnchorOffset
	case event.CauseCopy:
		e.Tombstone = c.Tombstone
	}
	return e
}

// PossiblyDeletion reports whether the record may be a deletion that has acquired a deadline.
func (e *Erasure) PossiblyDeletion() bool { return olddata.IsUnexplained(e.Cause, e.Event) }

func (e *Erasure) stream() datadir.UndoneErasure {
	return datadir.UndoneErasure{Topic: e.Topic, Key: e.Key}
}

// repeats applies the table above. p.Shards must be set.
func (p *Plan) repeats(c *repository.Erasure) bool {
	switch c.Cause {
	case event.CauseDeletion:
		return false
	case event.CauseOwner:
		hasTime := slices.ContainsFunc(p.objects.Shards, func(s repository.ShardPlan) bool {
			return s.Chain.Shard == c.Shard && c.Anchor.UnixNano() <= min(s.MaxTime, s.End.Recorded)
		})
		return !c.Anchor.IsZero() && hasTime && p.restoresOffset(c.Shard, c.AnchorOffset)
	case event.CauseCopy:
		input, known := event.InputOf(c.Tombstone)
		return known && p.restoresOffset(input.Shard, input.Offset)
	}
	return true
}

func (p *Plan) restoresOffset(shard uint32, offset uint64) bool {
	return slices.ContainsFunc(p.Shards, func(s Shard) bool { return s.Number == shard && offset <= s.LastOffset })
}

// isCertain reports whether the first start will find that a repeated erasure applies.
func (p *Plan) isCertain(e *Erasure) bool {
	return e.Cause != event.CauseCopy && (e.Cause != event.CauseOwner || e.Timeline == p.Timeline)
}

// skips reports whether the request omits what was requested at a time.
func (p *Plan) skips(requested time.Time) bool {
	return !p.request.SkipErasuresAfter.IsZero() && requested.After(p.request.SkipErasuresAfter)
}

// erasureSet holds one erasure for each target and condition.
type erasureSet map[datadir.Repetition]*Erasure

func setKey(e *Erasure) datadir.Repetition {
	return datadir.Repetition{
		UndoneErasure: e.UndoneErasure, Anchor: e.Anchor, AnchorOffset: e.AnchorOffset, Tombstone: e.Tombstone,
	}
}

// add adds an erasure that is no older than those in the set.
func (s erasureSet) add(e Erasure) {
	first := s[setKey(&e)]
	if first == nil {
		s[setKey(&e)] = &e
		return
	}
	first.renewed = e.Requested
	first.Cause = cmp.Or(first.Cause, e.Cause)
}

func (s erasureSet) sorted() []Erasure {
	all := make([]Erasure, 0, len(s))
	for _, e := range s {
		all = append(all, *e)
	}
	slices.SortFunc(all, func(a, b Erasure) int {
		byName := cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Event, b.Event), cmp.Compare(a.Key, b.Key))
		return cmp.Or(byName, a.Requested.Compare(b.Requested))
	})
	return all
}

// resolveErasures decides which erasures and owners' requests to repeat, from a scan of the restored logs.
func (p *Plan) resolveErasures(scan *erasureScan) {
	repeated, omitted := erasureSet{}, erasureSet{}
	skipped := map[erasureRequest]bool{}
	erased := map[datadir.UndoneErasure]bool{}
	for i := range p.candidates {
		c := &p.candidates[i]
		e := newErasure(c)
		switch {
		case !scan.recorded[c.Name()].Before(c.Requested):
		case !p.repeats(c):
			omitted.add(e)
		case !p.skips(c.Requested):
			repeated.add(e)
			erased[e.UndoneErasure] = erased[e.UndoneErasure] || p.isCertain(&e)
		case !erased[e.UndoneErasure]:
			skipped[erasureRequest{c.Name(), c.Requested.UnixNano()}] = true
		}
	}
	p.SkippedErasures = len(skipped)
	p.OmittedErasures = slices.DeleteFunc(omitted.sorted(), func(e Erasure) bool { return erased[e.UndoneErasure] })
	p.Erasures = slices.DeleteFunc(repeated.sorted(), func(e Erasure) bool {
		unconditional := datadir.Repetition{UndoneErasure: e.UndoneErasure}
		redundant := setKey(&e) != unconditional && repeated[unconditional] != nil
		return redundant || e.Event != "" && erased[e.stream()] // the erasure of a stream includes its events
	})
	for i := range p.Erasures {
		e := &p.Erasures[i]
		e.Source = p.importerOf(e.Topic)
		e.Blocked = scan.blocked(e.UndoneErasure, p.keepsState(e.Topic))
	}
	p.resolveOwners(scan)
}

// undone returns the work for the node's first start.
func (p *Plan) undone(logs map[uint32]meta.RestoredLog) (work datadir.Undone) {
	streams := map[datadir.UndoneErasure]bool{}
	for _, e := range p.Erasures {
		if p.ErasesStream(e) && !streams[e.stream()] {
			streams[e.stream()] = true
			// The operator has made this request, so it gets the time of the first start.
			work.Erasures = append(work.Erasures, datadir.Repetition{UndoneErasure: e.stream(), Cause: event.CauseNamed})
		}
	}
	for _, e := range p.Erasures {
		if e.Blocked == "" && !streams[e.stream()] {
			e.Requested = e.renewed
			work.Erasures = append(work.Erasures, e.Repetition)
		}
	}
	clockAhead := slices.ContainsFunc(p.Shards, func(s Shard) bool { return s.ClockAhead })
	lastOffsets := map[uint32]uint64{}
	for shard, log := range logs {
		lastOffsets[shard] = log.LastOffset
	}
	for _, o := range p.Owners {
		o.LastOffsets = lastOffsets
		if clockAhead { // recorded times do not show which events preceded the search
			o.Ended = time.Time{}
		}
		work.Owners = append(work.Owners, o.UndoneOwner)
	}
	work.Repositories = p.knownRepositories()
	return work
}

// knownRepositories returns the repositories in the candidates' records, newest first.
func (p *Plan) knownRepositories() (all []event.ErasureRepository) {
	seen := map[string]bool{}
	for _, c := range slices.Backward(p.candidates) {
		for _, r := range c.Repositories {
			if !seen[r.Location] {
				seen[r.Location] = true
				all = append(all, r)
			}
		}
	}
	return all
}
