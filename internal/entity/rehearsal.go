package entity

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// A rehearsal runs a build that is not attached. These calls only read the log and the directory. They bypass the core,
// so the build cannot affect routing, sessions or views.

// checkScanTime limits the scan of one CheckBuild call, so that it returns before its caller times out.
const checkScanTime = time.Second

// readDeclaration validates the declaration in a request that was authorized for kind.
func (d *Dispatcher) readDeclaration(kind string, m *gestav1.EntityKind, types *schema.Set) (*KindConfig, error) {
	if m.GetName() != kind {
		return nil, invalidField("declaration.name", "is %.130q; it must equal kind, which is %.130q", m.GetName(), kind)
	}
	k, err := readKind(m, types, "declaration")
	if err != nil {
		return nil, err
	}
	k.migrations = d.cfg.Migrations
	return k, nil
}

// CheckBuild applies the checks of Attach to a declaration, and compares it with the attached builds and with the pending
// timers and actions.
func (d *Dispatcher) CheckBuild(ctx context.Context, q *gestav1.CheckBuildRequest) (*gestav1.CheckBuildResponse, error) {
	types, err := readDescriptors("descriptors", q.Descriptors)
	if err != nil {
		return nil, err
	}
	declaration := q.Declaration
	if q.Started && declaration != nil { // as in ReadHello
		declaration = declared.WithFields(declaration)
	}
	k, err := d.readDeclaration(q.Kind, declaration, types)
	if err != nil {
		return nil, err
	}
	if max(len(q.Service), len(q.Build)) > maxTextBytes {
		return nil, invalidField("build", "and service must each have at most %d bytes", maxTextBytes)
	}
	k.Started = q.Started
	candidate := newProfile(k)
	r := &gestav1.CheckBuildResponse{}
	scanCtx, cancel := context.WithTimeout(ctx, checkScanTime)
	defer cancel()
	r.Refusal, err = d.refusal(scanCtx, k, &Hello{Service: q.Service, Build: q.Build})
	var stored []eventVersion
	if k.Started && err == nil {
		readsNothing := &KindConfig{Name: k.Name, Events: map[string]EventType{}}
		stored, _, err = d.findUnreadable(scanCtx, readsNothing)
	}
	if k.Started && errs.CodeOf(err) == errs.NotFound {
		err = nil // the start creates the topic
	}
	if err == nil {
		r.Pending, err = d.pendingWithoutCommand(scanCtx, candidate)
	}
	switch {
	case err != nil && scanCtx.Err() != nil:
		return &gestav1.CheckBuildResponse{Scanning: true}, nil
	case err != nil:
		return nil, err
	}
	f := d.core.directory.fleet(k.Name)
	r.StateVersions = slices.Clone(f.StateVersions)
	r.RollbackLimits = f.rollbackLimitsAfter(k)
	pending, err := d.pendingWithoutField(ctx, f, candidate)
	if err != nil {
		return nil, err
	}
	r.Pending = append(r.Pending, pending...)
	c := &typeComparison{candidate: candidate, migrations: k.migrations, refold: d.cfg.Refold, stored: stored}
	if k.Started || k.Types.IsTyped() {
		c.compareWith(f)
		c.checkResources(f, d.cfg.Resources)
	}
	if k.Started {
		err = d.checkPending(ctx, f, c, r.Pending)
		r.Pending = nil
	} else {
		r.IgnoredEventFields = f.eventFieldConflictsWith(candidate)
		r.RemovedFields = f.allRemovedFields(candidate)
	}
	if err != nil {
		return nil, err
	}
	r.Findings = c.sortedFindings()
	return r, nil
}

// refusal returns the reason why Attach would refuse a build, or "".
func (d *Dispatcher) refusal(ctx context.Context, k *KindConfig, h *Hello) (string, error) {
	k.AllowUnreadable = k.AllowUnreadable || d.cfg.Refold
	err := d.checkCompaction(k, h)
	if err == nil {
		err = d.checkReadable(ctx, k, h)
	}
	if err != nil && errs.CodeOf(err) == errs.Unsupported {
		return errs.As(err).Message, nil
	}
	return "", err
}

// rollbackLimitsAfter describes the events and values that a new build may write and an attached build cannot read.
func (f *fleet) rollbackLimitsAfter(k *KindConfig) (limits []string) {
	candidate := newProfile(k)
	written := candidate.eventVersions()
	for _, reader := range f.profiles {
		name := f.describe(reader.ID)
		if missing := reader.unreadable(written, k.migrations); missing != nil {
			limits = append(limits, fmt.Sprintf("the running %s cannot read %s", name, formatVersions(missing)))
		}
		if values := unreadableValues(reader, candidate); values != nil {
			limits = append(limits, fmt.Sprintf("the running %s cannot read %s", name, joinTruncated(values)))
		}
		if k.Events == nil && reader.Events != nil {
			limits = append(limits, "the running "+name+" may not read the candidate's events, which are not declared")
		}
	}
	if slices.ContainsFunc(f.processes, func(p process) bool { return p.assumed }) {
		limits = append(limits, "a node has not reported which events its handlers read")
	}
	slices.Sort(limits)
	return slices.Compact(limits)
}

// LoadTask returns one part of the cold task that a build would receive for an entity.
func (d *Dispatcher) LoadTask(ctx context.Context, q *gestav1.LoadRequest) (*gestav1.LoadResponse, error) {
	k, err := d.readDeclaration(q.Kind, q.Declaration, nil)
	if err != nil {
		return nil, err
	}
	if q.After > 0 && q.After >= q.Revision {
		return nil, invalidField("after", "is %d; it must be less than revision, which is %d", q.After, q.Revision)
	}
	l := &LoadRequest{Spec: event.LoadSpec{
		Topic: []byte(q.Kind), Key: []byte(q.Key), MaxRevision: q.Revision, After: q.After,
		MaxBytes: maxPartBytes, Barrier: true,
	}}
	if !q.FromEvents {
		l.Spec.Accept = k.States
	}
	l.Result, err = d.log.Load(ctx, l.Spec)
	got := &l.Result
	switch {
	case err != nil:
		return nil, err
	case got.Head.Revision < max(q.Revision, 1):
		return nil, errs.New(errs.NotFound, "entity %s/%s has no revision %d", q.Kind, q.Key, max(q.Revision, 1))
	case got.Deleted && !got.More:
		return nil, errs.New(errs.Gone, "entity %s/%s was deleted at revision %d", q.Kind, q.Key, got.Revision)
	}
	task := &gestav1.Task{
		Kind: q.Kind, Key: q.Key, Revision: cmp.Or(q.Revision, got.Head.Revision), More: got.More, WantState: !got.More,
	}
	if q.After == 0 {
		task.Base = gestav1.TaskBase_TASK_BASE_COLD
		task.Carried = StateMessage(got.Snapshot, got.Base)
	}
	r := &gestav1.LoadResponse{Task: task}
	if !k.AllowRecreate && hasEventsAfterTombstone(l) {
		r.Unreadable = &gestav1.UnreadableEvent{Type: event.Tombstone, Revision: got.Base}
		return r, nil
	}
	return r, k.addEvents(r, got.Events)
}

// addEvents migrates stored events and adds them to the task in r. It stops at the first that the build cannot read.
func (k *KindConfig) addEvents(r *gestav1.LoadResponse, events [][]byte) error {
	for _, recorded := range events {
		var v eventwire.View
		err := eventwire.ViewRecorded(recorded, &v)
		if err != nil {
			return err
		}
		stored := v
		if k.migrations != nil && k.Events != nil {
			recorded, err = k.migrations().MigrateFor(recorded, &v, k.accepts)
		}
		if err != nil || !k.accepts(v.Type, eventwire.ViewVersion(v.Event)) {
			r.Unreadable = &gestav1.UnreadableEvent{
				Type: string(stored.Type), Version: eventwire.ViewVersion(stored.Event), Revision: stored.Revision,
			}
			if err != nil {
				r.Unreadable.MigrationError = errs.As(err).Message
			}
			return nil
		}
		e := &gestav1.RecordedEvent{}
		if err := proto.Unmarshal(recorded, e); err != nil {
			return err
		}
		r.Task.Events = append(r.Task.Events, e)
	}
	return nil
}

// StateMessage returns the protocol message for a state at a revision, or nil if s is nil.
func StateMessage(s *event.State, revision uint64) *gestav1.EntityState {
	if s == nil {
		return nil
	}
	return &gestav1.EntityState{
		Type: s.Type, Version: s.Version, ContentType: s.ContentType, Data: s.Data, Revision: revision,
	}
}
