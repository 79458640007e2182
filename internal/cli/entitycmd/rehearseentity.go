package entitycmd

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs/wiretext"
	"github.com/gesta-db/gesta/internal/entity/statediff"
	"github.com/gesta-db/gesta/internal/event"
)

// entityResult is the outcome of rehearsing one entity.
type entityResult struct {
	key          string
	revision     uint64
	skipped      bool // it is deleted, erased or expired
	compared     bool // the running build returned its state
	snapshotOnly bool // its early events are gone
	findings     []finding
}

// foldError is a finding that prevents the candidate from computing a state.
type foldError struct{ finding }

// Error returns the finding's subject.
func (e *foldError) Error() string { return e.Subject }

// maxLoadAttempts limits how often an entity is checked if its events are missing. An erasure or a compaction during one
// attempt leaves an entity that the next attempt skips, or loads from a snapshot.
const maxLoadAttempts = 2

// checkEntity rehearses one entity. An error means that the rehearsal cannot continue.
func (r *kindRehearsal) checkEntity(ctx context.Context, key string) (entityResult, error) {
	for range maxLoadAttempts {
		result := entityResult{key: key}
		stored := &storedCheck{types: r.types}
		err := r.compare(ctx, &result, stored)
		if failed, ok := errors.AsType[*foldError](err); ok {
			result.findings = append(result.findings, failed.finding)
			return result, nil
		}
		switch code := client.CodeOf(err); {
		case err == nil:
			result.findings = append(result.findings, stored.findings...)
			return result, nil
		case code == client.CodeNotFound, code == client.CodeGone:
			return entityResult{skipped: true}, nil
		case code != client.CodeTrimmed:
			return result, fmt.Errorf("the rehearsal stopped at %s/%s: %w", r.kind, key, err)
		}
	}
	return entityResult{key: key, findings: []finding{{
		Type:    findingUnloadable,
		Subject: "events were deleted, and the candidate reads no later snapshot",
		Remedy:  "add the snapshot's version to the old states",
	}}}, nil
}

// compare computes an entity's state as the deployed candidate would, and again from the events if that uses a
// snapshot. It compares the two, and the latter with the running build's state at the same revision.
func (r *kindRehearsal) compare(ctx context.Context, result *entityResult, stored *storedCheck) error {
	first, err := r.load(ctx, &gestav1.LoadRequest{Key: result.key, WithServedState: r.isServed})
	if err != nil {
		return err
	}
	result.revision = first.Task.Revision
	loaded, err := r.state(ctx, first, false, stored)
	if err != nil {
		return err
	}
	replayed := loaded
	snapshot := first.Task.Carried
	if snapshot != nil {
		replayed, err = r.replay(ctx, result.key, result.revision, stored)
		if client.CodeOf(err) == client.CodeTrimmed {
			replayed = loaded
			result.snapshotOnly = true
		} else if err != nil {
			return err
		}
	}
	if first.ServedError != "" {
		result.findings = []finding{{Type: findingUncompared, Subject: "the running build fails", Detail: first.ServedError}}
	}
	if served := first.ServedState; served != nil {
		result.compared = true
		result.findings = r.changes(served, r.asJSON(replayed))
		if len(result.findings) > 0 && r.writes(served) {
			return nil // the snapshot would differ for the same reason
		}
	}
	result.findings = append(result.findings, r.checkConstraints(result.key, loaded, first.ServedState)...)
	for d := range differences(r.asJSON(loaded), r.asJSON(replayed)) {
		remedy := fmt.Sprintf("correct or remove the conversion from state version %d", snapshot.GetVersion())
		if r.writes(snapshot) {
			remedy = fmt.Sprintf("another fold stored state version %d, so use a new version", snapshot.GetVersion())
		}
		result.findings = append(result.findings, newStateFinding(findingSnapshot, d, remedy))
	}
	return nil
}

// writes reports whether a state has the candidate's version.
func (r *kindRehearsal) writes(s *gestav1.EntityState) bool {
	return s.GetVersion() == r.declaration.GetState().GetVersion()
}

// changes returns the findings for the differences between the running build's state and the candidate's.
func (r *kindRehearsal) changes(served *gestav1.EntityState, state event.Payload) (findings []finding) {
	for d := range differences(r.asJSON(served), state) {
		switch {
		case r.writes(served):
			findings = append(findings, newStateFinding(findingChanged, d, "increase the state version"))
		case r.allows(d.Path):
			findings = append(findings, newStateFinding(findingAllowed, d, ""))
		default:
			remedy := "if this is intended, add --allow-change " + r.flagFor(d.Path)
			findings = append(findings, newStateFinding(findingChanged, d, remedy))
		}
	}
	if findings == nil && r.declaration.CheckReplay && r.writes(served) && !passesCheckReplay(r.asJSON(served), state) {
		return []finding{{
			Type: findingChanged, Subject: "the encoding, such as 1.0 for 1",
			Remedy: "increase the state version, or check_replay rejects the snapshots",
		}}
	}
	return findings
}

// flagFor returns the value of --allow-change that covers the top-level field of a path, or the whole state if the flag
// cannot name that field.
func (r *kindRehearsal) flagFor(path statediff.Path) string {
	if len(path) == 0 || path[0] == "" || strings.ContainsAny(path[0], ".,[") {
		return r.kind
	}
	return r.kind + "." + path[0]
}

// differences yields what a rehearsal reports about two states. It accepts another notation of a number, but not another
// order of an array.
func differences(before, after event.Payload) iter.Seq[statediff.Difference] {
	return statediff.Compare(before, after, statediff.Numeric, nil).Differences()
}

// passesCheckReplay reports whether the server would accept a state as the replay of a snapshot.
func passesCheckReplay(snapshot, state event.Payload) bool {
	return statediff.Compare(snapshot, state, statediff.Exact, nil).Verdict == statediff.Equal
}

// asJSON converts a state to JSON if it is a Protobuf message that the candidate has described.
func (r *kindRehearsal) asJSON(s *gestav1.EntityState) event.Payload {
	state := event.Payload{ContentType: s.ContentType, Data: s.Data}
	if s.ContentType == "" || jsondata.IsType(s.ContentType) {
		return state
	}
	if text, ok := r.messages.Decode(s.Type, s.Data); ok {
		return event.Payload{ContentType: jsondata.TypeJSON, Data: text}
	}
	return state
}

// load completes a request with the kind and its declaration, and sends it.
func (r *kindRehearsal) load(ctx context.Context, q *gestav1.LoadRequest) (*gestav1.LoadResponse, error) {
	q.Kind = r.kind
	q.Declaration = r.declaration
	return r.server.LoadTask(ctx, q)
}

// replay returns the state that the candidate computes from all events up to a revision.
func (r *kindRehearsal) replay(
	ctx context.Context, key string, revision uint64, stored *storedCheck,
) (*gestav1.EntityState, error) {
	first, err := r.load(ctx, &gestav1.LoadRequest{Key: key, Revision: revision, FromEvents: true})
	if err != nil {
		return nil, err
	}
	return r.state(ctx, first, true, stored)
}

// state returns the state that the candidate computes for a task, or a foldError that names the cause of its failure.
func (r *kindRehearsal) state(
	ctx context.Context, first *gestav1.LoadResponse, fromEvents bool, stored *storedCheck,
) (*gestav1.EntityState, error) {
	folded, err := r.fold(ctx, first, stored.inspect)
	switch {
	case err != nil:
		return nil, err
	case folded.Failure != nil:
		return nil, r.locateFailure(ctx, first.Task, fromEvents, folded.Failure)
	case folded.State == nil:
		return nil, &foldError{finding{
			Type: findingUnloadable, Subject: "the candidate returned no state", Remedy: "return it if want_state is set",
		}}
	case !r.writes(folded.State):
		return nil, &foldError{finding{
			Type: findingUnloadable, Subject: fmt.Sprintf("the candidate returned state version %d", folded.State.Version),
			Remedy: "declare the version that it returns",
		}}
	}
	return folded.State, nil
}

// fold sends the candidate the task that starts with first, and passes each part to sent.
func (r *kindRehearsal) fold(ctx context.Context, first *gestav1.LoadResponse, sent func(*gestav1.Task)) (*gestav1.Result, error) {
	if first.Unreadable != nil {
		return nil, errUnreadable(first.Unreadable)
	}
	return r.build.Fold(ctx, r.kind, first.Task.Key, r.parts(ctx, first.Task, sent))
}

// parts yields the first part of a task, and loads each further part when it is needed.
func (r *kindRehearsal) parts(ctx context.Context, first *gestav1.Task, sent func(*gestav1.Task)) iter.Seq2[*gestav1.Task, error] {
	return func(yield func(*gestav1.Task, error) bool) {
		for t := first; yield(t, nil); {
			sent(t)
			if !t.More {
				return
			}
			after := t.Events[len(t.Events)-1].Revision
			next, err := r.load(ctx, &gestav1.LoadRequest{Key: t.Key, Revision: t.Revision, After: after})
			if err == nil && next.Unreadable != nil {
				err = errUnreadable(next.Unreadable)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			t = next.Task
		}
	}
}

// errUnreadable returns the foldError for an event that the server would not send to the candidate.
func errUnreadable(e *gestav1.UnreadableEvent) error {
	f := finding{
		Type: findingUnreadable, Subject: fmt.Sprintf("%s version %d", e.Type, e.Version), Revision: e.Revision,
		Remedy: "declare or ignore the event", Detail: e.MigrationError,
	}
	switch {
	case e.MigrationError != "":
		f.Remedy = "fix its migration"
	case e.Type == event.Tombstone:
		f.Subject = "events after a deletion"
		f.Remedy = "set the kind option new_life"
	}
	return &foldError{f}
}

// locateFailure returns a foldError for the snapshot or the first event of a task on which the candidate fails. A
// failure is only a message, so it bisects the history.
func (r *kindRehearsal) locateFailure(ctx context.Context, t *gestav1.Task, fromEvents bool, failure *gestav1.Failure) error {
	low := t.Carried.GetRevision()
	if t.Carried == nil && len(t.Events) > 0 {
		low = t.Events[0].Revision
	}
	failing := t.Revision
	for low < failing {
		middle := low + (failing-low)/2
		first, err := r.load(ctx, &gestav1.LoadRequest{Key: t.Key, Revision: middle, FromEvents: fromEvents})
		var folded *gestav1.Result
		if err == nil {
			folded, err = r.fold(ctx, first, func(*gestav1.Task) {})
		}
		switch {
		case err != nil && client.CodeOf(err) != client.CodeGone: // a recreated entity has no state at its tombstone
			return err
		case folded.GetFailure() == nil:
			low = middle + 1
		default:
			failing = middle
			failure = folded.Failure
		}
	}
	f := finding{Type: findingUnreadable, Revision: failing, Detail: failure.Message}
	if failing == t.Carried.GetRevision() {
		f.Type = findingUnloadable
		f.Subject = fmt.Sprintf("snapshot of state version %d", t.Carried.GetVersion())
		f.Remedy = "correct its conversion"
		if r.writes(t.Carried) {
			f.Remedy = "increase the state version"
		}
		return &foldError{f}
	}
	last, err := r.load(ctx, &gestav1.LoadRequest{Key: t.Key, Revision: failing, After: failing - 1, FromEvents: true})
	if err != nil {
		return err
	}
	for _, e := range last.Task.Events {
		f.Subject = fmt.Sprintf("%s version %d", e.GetEvent().GetType(), e.GetEvent().GetSchemaVersion())
	}
	if field := wiretext.UndecodedField(failure.Message); field != "" {
		f.Subject += ": " + field
	}
	f.Remedy = "the candidate fails to decode or fold it"
	return &foldError{f}
}
