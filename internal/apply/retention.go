package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Removal estimates which existing events a topic's retention policy would delete.
type Removal struct {
	Events uint64
	Bytes  int64
	// LaterEvents counts the events of the segments that exceed a limit, but cannot be deleted yet.
	LaterEvents uint64
	// UnavailableShards lists the shards for which no estimate is available.
	UnavailableShards []uint32
	// MinRetention is the minimum retention time that the deduplication window imposes.
	MinRetention time.Duration
}

// noteRemovals adds notes on which events changed retention policies will delete, when, and what their readers lose. An
// unchanged policy only repeats the warning about entities, if that is a current problem.
func (tc *topicChecker) noteRemovals(ctx context.Context, p *plan) error {
	for c, t := range declared[*resource.Topic](p) {
		if t.Keep == nil || tc.estimateRemoval == nil {
			continue
		}
		if c.isUnchanged() {
			if t.Keep.EndangersEntities() {
				c.note(tc.lossNotes(certainEntities(p.readers.of(ctx, c.Name)), t.Keep)...)
			}
			continue
		}
		losses := tc.lossNotes(p.readers.of(ctx, c.Name), t.Keep)
		r, err := tc.estimateRemoval(ctx, c.Name, t.Keep)
		if err != nil {
			return errs.New(errs.CodeOf(err), "cannot determine which events topic %s would delete: %w", c.Name, err)
		}
		if note := tc.snapshotMismatch(c.Name, t.Keep); note != "" {
			c.note(note)
		}
		c.note(r.notes(t.Keep, c.New.Retention, p.dryRun)...)
		c.note(losses...)
	}
	return nil
}

// certainEntities returns the entities among a topic's readers, if it is certain that they exist.
func certainEntities(readers []topicReader) []topicReader {
	return slices.DeleteFunc(slices.Clone(readers), func(r topicReader) bool { return !r.evidence.certain })
}

// notes describes for the operator what policy k deletes, and when.
func (r *Removal) notes(k *resource.RetentionPolicy, when *resource.RetentionState, dry bool) (notes []string) {
	verb := "will be"
	if dry {
		verb = "would be"
	}
	replaces := compactionText(k, when, verb)
	what := fmt.Sprintf("%d events (%s)", r.Events, sizeText(r.Bytes))
	if r.Events == 1 {
		what = "1 event (" + sizeText(r.Bytes) + ")"
	}
	if replaces != "" {
		notes = append(notes, replaces)
	}
	switch {
	case !k.Limited(), r.Events == 0 && r.LaterEvents > 0:
	case r.Events == 0:
		notes = append(notes, "no events currently exceed the retention limits")
	case when != nil && when.From.After(time.Now()):
		notes = append(notes, fmt.Sprintf("%s %s permanently deleted starting at %s, or without this delay with --now", what, verb, when.From.UTC().Format(time.RFC3339)))
	default:
		notes = append(notes, fmt.Sprintf("%s %s permanently deleted without a grace period; every event is retained for at least one minute", what, verb))
	}
	if r.LaterEvents > 0 {
		notes = append(notes, fmt.Sprintf("up to %d of the existing events %s permanently deleted later, "+
			"once their segment is sealed and all of them exceed the retention limits", r.LaterEvents, verb))
	}
	if len(r.UnavailableShards) > 0 {
		notes = append(notes, "cannot determine the deletions on "+shardsText(r.UnavailableShards)+": no leader is reachable")
	}
	if k.Age > 0 && time.Duration(k.Age) < r.MinRetention {
		notes = append(notes, fmt.Sprintf("events are retained for at least %s (the deduplication window)", resource.Duration(r.MinRetention)))
	}
	return notes
}

// snapshotMismatch returns a warning if compaction requires a snapshot type that the topic's handler is not known to
// write, and "" otherwise.
func (tc *topicChecker) snapshotMismatch(topic string, k *resource.RetentionPolicy) string {
	if k.State == "" || tc.snapshotType == nil {
		return ""
	}
	state, version := tc.snapshotType(topic)
	if state == "" {
		return "no connected handler reports its snapshot type; entities without a snapshot of type " + k.State + " are not compacted"
	}
	if is := fmt.Sprintf("%s/%d", state, version); is != k.State {
		return fmt.Sprintf("the handler writes snapshots of type %s, not %s; entities without a snapshot of the configured type are not compacted", is, k.State)
	}
	return ""
}

// compactionText describes what compaction will delete. It returns "" if the policy has no compaction.
func compactionText(k *resource.RetentionPolicy, when *resource.RetentionState, verb string) string {
	by := ""
	switch {
	case k.Newest:
		by = "all but the newest event of each key %s permanently deleted once the newest is %s old"
	case k.State != "":
		more := "a newer snapshot exists"
		if k.States > 1 {
			more = fmt.Sprintf("%d newer snapshots exist", k.States)
		}
		by = "the events before each entity's " + k.State + " snapshot %s permanently deleted once the snapshot is %s old and " + more
	default:
		return ""
	}
	text := fmt.Sprintf(by, verb, resource.Duration(k.CompactionDelay()))
	if when != nil && when.From.After(time.Now()) {
		text += fmt.Sprintf(", starting at %s, or without this delay with --now", when.From.UTC().Format(time.RFC3339))
	}
	return text
}

// shardsText formats shard numbers, as in "shard 1" or "shards 1, 2".
func shardsText(all []uint32) string {
	if len(all) == 1 {
		return fmt.Sprintf("shard %d", all[0])
	}
	return "shards " + strings.Trim(strings.Join(strings.Fields(fmt.Sprint(all)), ", "), "[]")
}

// sizeText formats a size for display.
func sizeText(bytes int64) string {
	units := []string{"bytes", "KiB", "MiB", "GiB", "TiB"}
	size, unit := float64(bytes), 0
	for ; size >= 1024 && unit < len(units)-1; unit++ {
		size /= 1024
	}
	if size < 10 && unit > 0 {
		return fmt.Sprintf("%.1f %s", size, units[unit])
	}
	return fmt.Sprintf("%.0f %s", size, units[unit])
}
