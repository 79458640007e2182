package derived

import (
	"context"
	"encoding/json"
	"maps"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/errfield"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/source"
)

// results holds the derived events and failures of one or more input events.
type results struct {
	events []source.Event
	failures
}

// failures counts the mapping problems that are reported to the operator.
type failures struct {
	// refused counts gesta.refused events. missingField counts events that were skipped because a where or split
	// expression read a missing field.
	refused, missingField failureCount
}

func (f *failures) add(more failures) {
	f.refused.add(more.refused)
	f.missingField.add(more.missingField)
}

// failureCount counts the events that failed in one way.
type failureCount struct {
	events  uint64
	lastErr string // the most recent error, marked by package sensitive
}

func (f *failureCount) add(more failureCount) {
	if f.events += more.events; more.events > 0 {
		f.lastErr = more.lastErr
	}
}

// derivation is the state of mapping one input event.
type derivation struct {
	*mapping
	results
	input eventwire.Recorded
	scope filter.Scope
	// fillUsage accounts for the type and data of items. Every worker evaluates where and key for all items, but type
	// and data only for its own. With a shared budget, a worker could drop an item that no other worker reports.
	fillUsage filter.Usage

	panicked error // set if an expression, a migration or a schema check panicked
}

// derive returns the results of a selected event. Their IDs start with id.
func (m *mapping) derive(ctx context.Context, recorded []byte, v *eventwire.View, id string) (results, error) {
	w := &derivation{mapping: m}
	v.JSON = m.env.JSON
	var unread error
	if m.latest {
		recorded, unread = m.env.SchemaView.Latest(recorded, v)
	}
	if err := eventwire.DecodeRecorded(recorded, &w.input); err != nil {
		return w.results, errs.New(errs.Corrupt, "the event at offset %d cannot be decoded: %w", v.Offset, err)
	}
	w.scope.Set(v, nil)
	switch {
	case unread != nil:
		w.refuseEvent(id, unread)
	case w.input.Type == event.Tombstone && (m.split != nil || m.key != nil):
		// The input stream is deleted, but no derived stream corresponds to it one-to-one.
	case m.split != nil:
		if err := w.items(ctx, id); err != nil {
			return results{}, err
		}
	default:
		w.deriveOne(id, nil)
	}
	return w.results, w.panicked
}

// items derives an event from each item of a list. It fails only if ctx is cancelled.
func (w *derivation) items(ctx context.Context, id string) error {
	list, err := w.split.Eval(&w.scope)
	switch {
	case err != nil:
	case list.Kind == filter.None:
		w.countMissingField(w.split)
	case list.Kind != filter.Null && (list.Kind != filter.JSON || list.IsObject()):
		err = errs.New(errs.Invalid, "events.split: the expression must return a list")
	}
	if err != nil {
		w.refuseEvent(id, err)
		return nil
	}
	n := 0
	for _, item := range list.Members() {
		if err := ctx.Err(); err != nil {
			return err
		}
		n++
		doc := item.AppendJSON(nil)
		w.scope.SetItem(doc)
		w.deriveOne(id+"-"+strconv.Itoa(n), doc)
	}
	return nil
}

// deriveOne derives one event from the input event, or from one of its items.
func (w *derivation) deriveOne(id string, item []byte) {
	if wanted, err := w.matches(); err != nil {
		w.refuseEvent(id, err)
		return
	} else if !wanted {
		return
	}
	key, err := w.keyOf()
	if err != nil {
		w.refuseEvent(id, err)
		return
	}
	if !w.env.OwnsStream(w.topic, key) {
		return
	}
	e := source.Event{
		Topic: w.topic, Key: key, ID: id, Time: w.input.Time, Tags: w.input.Tags, Metadata: w.metadata(),
	}
	if w.erasesHistory() {
		e.ErasedInput = w.input.Topic
	}
	if e.Time.IsZero() {
		e.Time = w.input.RecordedTime
	}
	if err = w.fill(&e, item); err == nil {
		err = w.check(&e)
	}
	if err != nil {
		w.refuse(id, key, err)
		return
	}
	w.events = append(w.events, e)
}

// erasesHistory reports whether the input event erases its stream's history.
func (w *derivation) erasesHistory() bool {
	return w.input.Type == event.Tombstone && w.input.Metadata[event.RemovesHistoryName] == "true"
}

// matches evaluates the where condition. Events that erase a stream always match.
func (w *derivation) matches() (bool, error) {
	if w.where == nil || w.erasesHistory() {
		return true, nil
	}
	result, err := w.where.Eval(&w.scope)
	switch {
	case err != nil || result.Kind == filter.Bool:
		return result.Text == "true", err
	case result.Kind == filter.None && w.input.Type != event.Tombstone:
		w.countMissingField(w.where)
	case result.Kind != filter.None && result.Kind != filter.Null:
		return false, errs.New(errs.Invalid, "events.where: the expression must return a boolean")
	}
	return false, nil
}

// countMissingField counts an event for which x read a missing field. Only the worker that owns the event's original
// key counts it.
func (w *derivation) countMissingField(x *filter.Value) {
	if w.env.OwnsStream(w.topic, w.input.Key) {
		w.missingField.add(failureCount{1, x.Missing().Error()})
	}
}

func (w *derivation) keyOf() (string, error) {
	if w.key == nil {
		return w.input.Key, nil
	}
	key, err := w.key.Name(&w.scope)
	if err == nil {
		err = event.CheckKey(key, w.limits)
	}
	return key, err
}

// fill sets the type and payload of e. Without an expression, each is copied from the input event.
func (w *derivation) fill(e *source.Event, item []byte) (err error) {
	if item != nil {
		routing := w.scope.Usage
		w.scope.Usage = w.fillUsage
		defer func() { w.fillUsage, w.scope.Usage = w.scope.Usage, routing }()
	}
	if e.Type = w.input.Type; w.kind != nil && e.Type != event.Tombstone {
		if e.Type, err = w.kind.Eval(&w.scope); err != nil {
			return err
		}
	}
	switch {
	case e.Type == event.Tombstone: // tombstones have no payload
	case w.data != nil:
		data, err := w.data.Eval(&w.scope)
		if err == nil && data.Kind == filter.None {
			err = w.data.Missing()
		}
		e.Data = data.AppendJSON(nil)
		return err
	case item != nil:
		e.Data = item
	default:
		e.Data, e.ContentType, e.SchemaVersion = w.input.Data, w.input.ContentType, w.input.SchemaVersion
	}
	return nil
}

// metadata returns the input event's metadata, with its ID added as the causation ID.
func (w *derivation) metadata() map[string]string {
	all := maps.Clone(w.input.Metadata)
	if all == nil {
		all = map[string]string{}
	}
	all[event.CausationID] = w.input.ID
	return all
}

// check encodes e if its schema requires that, and validates it against the event limits and its schema.
func (w *derivation) check(e *source.Event) error {
	if w.env.Encode != nil {
		e.ContentType, e.Data = w.env.Encode(e.Topic, e.Type, e.SchemaVersion, e.ContentType, e.Data)
	}
	spec := event.CommitSpec{Streams: []event.AppendSpec{{Topic: e.Topic, Key: e.Key, Events: []event.Event{{
		ID: e.ID, Type: e.Type, SchemaVersion: e.SchemaVersion, ContentType: e.ContentType, Data: e.Data, Time: e.Time,
		Metadata: e.Metadata, Tags: e.Tags,
	}}}}}
	_, err := event.New(&spec, w.limits, nil)
	if err != nil && strings.HasPrefix(errs.As(err).Details["limit"], "metadata_") && len(e.Metadata) > len(w.input.Metadata) {
		e.Metadata = w.input.Metadata // no room for the causation ID
		return w.check(e)
	}
	if err != nil { // there is only one event, so drop the index from the message
		field := strings.TrimPrefix(errs.As(err).Details["field"], "streams[0].events[0].")
		return errfield.Rename(err, field)
	}
	if w.env.Validate != nil {
		return w.env.Validate(e.Topic, e.Type, e.SchemaVersion, e.ContentType, e.Data)
	}
	return nil
}

// refuseEvent records a failure in the derived stream that has the input event's key.
func (w *derivation) refuseEvent(id string, err error) {
	if errs.AsPanic(err) != nil || w.env.OwnsStream(w.topic, w.input.Key) {
		w.refuse(id, w.input.Key, err)
	}
}

// summaryOf describes a failure without any part of the event. A schema violation can quote field names.
func summaryOf(err error) string {
	if name := errs.As(err).Details["schema"]; name != "" {
		return "the result violates schema " + name
	}
	return filter.WithoutValues(err)
}

// maxReasonBytes limits the length of a stored error message.
const maxReasonBytes = 400

// refuse adds a gesta.refused event to the stream that would have received the result.
func (w *derivation) refuse(id, key string, err error) {
	if errs.AsPanic(err) != nil { // a bug is not the event's fault, and must not be recorded as a refusal
		w.panicked = err
		return
	}
	reason := filter.WithoutValues(err) // the output has other readers than the input, and may outlive it
	w.refused.add(failureCount{1, sensitive.Mark(sensitive.Event(w.input.Topic, w.input.Key, w.input.Revision), summaryOf(err), err.Error())})
	data, _ := json.Marshal(struct {
		Topic    string `json:"topic"`
		Key      string `json:"key"`
		Revision uint64 `json:"revision"`
		ID       string `json:"id"`
		Reason   string `json:"reason"`
	}{w.input.Topic, w.input.Key, w.input.Revision, w.input.ID, reason[:min(len(reason), maxReasonBytes)]})
	w.events = append(w.events, source.Event{
		Topic: w.topic, Key: key, ID: id, Type: tabledef.ChangeRefused, Data: data, Time: w.input.RecordedTime,
		Metadata: map[string]string{event.CausationID: w.input.ID},
	})
}
