package lane

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// A gesta.refused event stands for a change that its source could not capture. A sink that keeps a copy of a table
// lacks that change, so its lane records a refusal: an individually parked hold, stored in the same transaction as the
// batch. A stream has at most one, for its newest refused change.

// MaxRefusals and maxRefusalBytes limit the refusals of a checkpoint, which is written with every batch. One additional
// hold counts those that do not fit.
const (
	MaxRefusals     = 100
	maxRefusalBytes = 64 << 10
)

// refusalRemedy describes how to resolve a refusal. An unknown source may be one that cannot resync, such as Kafka.
func refusalRemedy(h subscription.Hold) string {
	recapture := "fix the cause and change the row again or run " + resyncCommand(h.Source)
	if h.Source == "" {
		return "repair the copy or accept the loss, then run `gesta subscriptions skip`; if the source captures tables, you can instead " + recapture
	}
	return recapture + ", or accept the loss with `gesta subscriptions skip`"
}

// resyncCommand returns the CLI command that takes a new snapshot. source is empty if its name is not known.
func resyncCommand(source string) string {
	return "`gesta sources resync " + cmp.Or(source, "SOURCE") + "`"
}

// errReplayRefused rejects a replay that would affect only refusals.
var errReplayRefused = errs.New(errs.Rejected, "a change that its source refused cannot be replayed, because the log does not contain it "+
	"(any other parked events are being replayed); `gesta subscriptions describe` shows the remedy")

// isRefused reports whether the event is the placeholder for a change that its source refused.
func isRefused(e *subscription.Event) bool { return string(e.View.Type) == tabledef.ChangeRefused }

// WithoutRefused removes the placeholders from a batch.
func WithoutRefused(events []subscription.Event) []subscription.Event {
	return slices.DeleteFunc(events, func(e subscription.Event) bool { return isRefused(&e) })
}

// affectsRefusals reports whether the success of d can change the checkpoint's refusals.
func (pr *progress) affectsRefusals(d *Delivery) bool {
	return pr.mode.ParksRefusals() && (len(pr.Holds) > 0 || slices.ContainsFunc(d.items, func(it *item) bool { return isRefused(it.event) }))
}

// refusalSet indexes the refusals among the holds of a checkpoint.
type refusalSet struct {
	holds    map[subscription.HoldKey]subscription.Hold
	byStream map[subscription.HoldKey]subscription.HoldKey
	bytes    int
	overflow subscription.HoldKey // the hold that counts the unlisted refusals, or zero
}

// updateRefusals adds the refusals among delivered items and removes those that the items resolve. It returns the
// number of refused changes.
func updateRefusals(c *subscription.Checkpoint, items []*item, mirror bool) (refused uint64) {
	s := refusalSet{holds: c.Holds, byStream: map[subscription.HoldKey]subscription.HoldKey{}}
	for p, h := range c.Holds {
		if h.Unlisted > 0 {
			s.overflow = p
		} else if h.Refused {
			s.byStream[p.Stream()], s.bytes = p, s.bytes+holdSize(p, h)
		}
	}
	for _, it := range items {
		if isRefused(it.event) {
			s.add(it)
			refused++
		} else if p, ok := s.byStream[it.stream.key]; ok && p.EventRevision < it.event.View.Revision && replacesStream(it.event, mirror) {
			s.remove(p)
		}
	}
	return refused
}

// add records a refused change.
func (s *refusalSet) add(it *item) {
	v, p := &it.event.View, it.stream.key
	p.EventRevision = v.Revision
	h := subscription.Hold{Revision: v.Revision, Offset: v.Offset, Recorded: v.Recorded, Since: time.Unix(0, v.Recorded).UnixMilli(), Refused: true}
	if t := it.event.Table; t != nil {
		h.Source = t.Source
	}
	earlier, replaces := s.byStream[p.Stream()]
	if replaces {
		h = s.holds[earlier] // the copy has been incomplete since then
		h.Revision = v.Revision
		s.remove(earlier)
	}
	if !replaces && (len(s.byStream) >= MaxRefusals || s.bytes >= maxRefusalBytes) {
		if s.overflow == (subscription.HoldKey{}) {
			s.overflow, s.holds[p] = p, h
		}
		h = s.holds[s.overflow]
		h.Unlisted++
		h.Reason = fmt.Sprintf("too many refused changes to list; this entry stands for %d of them and remains until it is skipped", h.Unlisted)
		s.holds[s.overflow] = h
		return
	}
	var payload struct{ Reason string }
	_ = json.Unmarshal(it.event.Data(), &payload) // the reason is optional
	h.Reason = TruncateReason("refused by the source: " + cmp.Or(payload.Reason, "no reason given"))
	s.holds[p], s.byStream[p.Stream()], s.bytes = h, p, s.bytes+holdSize(p, h)
}

// remove drops a refusal.
func (s *refusalSet) remove(p subscription.HoldKey) {
	s.bytes -= holdSize(p, s.holds[p])
	delete(s.holds, p)
	delete(s.byStream, p.Stream())
}

// replacesStream reports whether applying the event makes the earlier changes of its stream irrelevant. The stream of a
// table without a key, which also receives the refusals that name no row, stands for many rows. Only a truncation
// replaces those, and only a mirror applies one.
func replacesStream(e *subscription.Event, mirror bool) bool {
	typ := string(e.View.Type)
	if typ == tabledef.TableTruncated {
		return mirror
	}
	if key := string(e.View.Key); key == "" || e.Table != nil && key == strings.TrimSuffix(e.Table.KeyPrefix, "/") {
		return false
	}
	if typ != tabledef.RowRead && typ != tabledef.RowInserted && typ != tabledef.RowUpdated && typ != tabledef.RowDeleted {
		return e.Removes()
	}
	var row struct {
		Key       map[string]json.RawMessage
		Unchanged []string
	}
	return json.Unmarshal(e.Data(), &row) == nil && len(row.Key) > 0 && len(row.Unchanged) == 0
}

// refusalReason returns a status reason if the lane has refusals, and "" otherwise.
func (s *Status) refusalReason() string {
	i := slices.IndexFunc(s.Held, func(h Held) bool { return h.Refused })
	if i < 0 {
		return ""
	}
	return "the copy lacks changes that the source refused; " + refusalRemedy(s.Held[i].Hold)
}
