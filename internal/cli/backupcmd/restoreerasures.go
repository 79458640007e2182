package backupcmd

import (
	"slices"

	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/event"
)

// repeatedCauses and omittedCauses explain the cause of a record that a plan repeats or omits.
var (
	repeatedCauses = map[event.ErasureCause]string{
		event.CauseNamed: "; named by a request",
		event.CauseOwner: "; found for an owner, and repeated unless the key has other events instead",
		event.CauseCopy:  "; a copy, repeated only if the deletion of its input is restored and has not reached it",
	}
	omittedCauses = map[event.ErasureCause]string{
		event.CauseDeletion: "; a deletion",
		event.CauseOwner:    "; found for an owner, with events that are not restored",
		event.CauseCopy:     "; a copy, erased only if its input is",
	}
)

// erasureRows returns the labels and values that describe the erasures of a plan.
func erasureRows(p *restore.Plan) []string {
	pairs := []string{"erasures", repeatCount(len(p.Erasures), p.SkippedErasures)}
	for _, e := range p.Erasures {
		pairs = append(pairs, "", erasureText(p, e))
	}
	if len(p.Owners)+p.SkippedOwners > 0 {
		pairs = append(pairs, "owners", repeatCount(len(p.Owners), p.SkippedOwners))
	}
	for _, o := range p.Owners {
		text := o.Name() + ", requested " + restoreTime(o.Requested) + " on timeline " + o.Timeline
		if o.OwnershipDiffers {
			text += "; warning: the restored ownership is missing or differs, and the request's expressions apply"
		}
		pairs = append(pairs, "", text)
	}
	if len(p.OmittedErasures) > 0 {
		pairs = append(pairs, "omitted", display.Count(uint64(len(p.OmittedErasures)), "record"))
	}
	for _, e := range p.OmittedErasures {
		pairs = append(pairs, "", recordText(e)+omittedCauses[e.Cause])
	}
	return append(pairs, unknownRequestRows(p)...)
}

// unknownRequestRows describes what the backup does not record about requests.
func unknownRequestRows(p *restore.Plan) (pairs []string) {
	for _, known := range p.KnownRequests {
		if !known.Until.IsZero() {
			pairs = append(pairs, "unknown", "erasures requested after "+restoreTime(known.Until)+
				" on timeline "+known.Timeline+"; request them again")
		}
		if known.OwnersMissing {
			pairs = append(pairs, "warning", "owners' requests are missing from timeline "+known.Timeline+
				", because release 0.5 does not back them up; repeat any that followed the restored time with gesta erase --owner")
		}
	}
	if slices.ContainsFunc(p.Erasures, func(e restore.Erasure) bool { return e.PossiblyDeletion() }) {
		pairs = append(pairs, "warning", "some records have no cause; to recover streams that were only deleted, "+
			"pass --skip-erasures-after "+restoreTime(p.Time)+", and then repeat the real requests")
	}
	return pairs
}

func repeatCount(repeated, skipped int) string {
	text := display.Thousands(uint64(repeated)) + " to repeat"
	if skipped > 0 {
		text += ", " + display.Thousands(uint64(skipped)) + " skipped"
	}
	return text
}

func recordText(e restore.Erasure) string {
	text := e.Topic + "/" + e.Key
	if e.Event != "" {
		text += " event " + e.Event
	}
	return text + ", requested " + restoreTime(e.Requested) + " on timeline " + e.Timeline
}

// erasureText describes an erasure that a plan repeats.
func erasureText(p *restore.Plan, e restore.Erasure) string {
	text := recordText(e)
	switch {
	case p.ErasesStream(e):
		text += "; the whole stream is erased, because " + e.Blocked
	case e.Blocked != "":
		text += "; BLOCKED, because " + e.Blocked
	case e.PossiblyDeletion():
		text += "; possibly a deletion"
	default:
		text += repeatedCauses[e.Cause]
	}
	if e.Source != "" {
		text += "; source " + e.Source + " may ingest it again, so erase it again once the source has caught up"
	}
	return text
}
