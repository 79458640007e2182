package entity

import "github.com/gesta-db/gesta/internal/event"

// Step lists the I/O that the core needs its caller to perform. Core.Take returns it.
type Step struct {
	// Send lists the attachments with a pending frame, which Attachment.take returns.
	Send []*Attachment
	// Commits must be submitted to the log in this order, and their outcomes passed to Committed.
	Commits []*event.Call
	// Loads must be read from the log and passed to Loaded.
	Loads []*LoadRequest
	// Confirms must be checked against the log and passed to Confirmed.
	Confirms []*Confirmation
	// Done lists the calls that have their outcome or error. The caller must invoke their Done callbacks.
	Done []*Call
	// Finished lists the transactions that have their result. The caller must invoke their Done callbacks.
	Finished []*Transaction
	// Peers must be sent to other nodes.
	Peers []PeerRequest
	// End lists the attachments that the core has detached. The caller must close their connections.
	End []Detachment
}

// Detachment identifies a handler that the core has detached on its own initiative, and the error to close its
// connection with.
type Detachment struct {
	Attachment *Attachment
	Err        error
}

// output accumulates the I/O that the components of a Core request, until Core.Take returns it as a Step.
type output struct {
	*env

	step     Step
	dirty    []*Attachment // attachments with an unsent frame
	progress []progress    // input for the coordinator, which Core.Take processes
}

// take returns the accumulated Step and starts a new one.
func (o *output) take() Step {
	for _, a := range o.dirty {
		if a.dirty = false; !a.detached {
			o.step.Send = append(o.step.Send, a)
		}
	}
	o.dirty = o.dirty[:0]
	out := o.step
	o.step = Step{}
	return out
}

// complete completes a call with err, or with the outcome already set in it if err is nil, and reports it to the
// metrics. The coordinator reports the commands of a transaction.
func (o *output) complete(call *Call, err error) {
	call.Err = err
	if call.Part != nil && call.Part.participant != nil {
		o.progress = append(o.progress, progress{call: call})
		return
	}
	if call.Part == nil && !isMoved(err) {
		o.cfg.Listener.callDone(call, o.now, call.Outcome.Repeated, err)
	}
	o.step.Done = append(o.step.Done, call)
}

// markDirty records that an attachment's frame has content, so that the next Step lists the attachment in Send.
func (o *output) markDirty(a *Attachment) {
	if !a.dirty {
		a.dirty = true
		o.dirty = append(o.dirty, a)
	}
}

// emit adds a task to the next frame for a handler.
func (o *output) emit(a *Attachment, t *Task) {
	a.frame.Tasks = append(a.frame.Tasks, t)
	o.markDirty(a)
}

// evict instructs handler a to discard the given session of entity e, unless the handler has detached.
func (o *output) evict(a *Attachment, e *entity, session uint64) {
	if !a.detached {
		a.frame.Evicts = append(a.frame.Evicts, Evict{Kind: e.kind.name, Key: e.key, Session: session})
		o.markDirty(a)
	}
}

// evictLoaded instructs the handler to discard the partial state that it has built from an abandoned multipart load. It
// does nothing if no part was sent.
func (o *output) evictLoaded(l *LoadRequest) {
	if l.taskID != 0 {
		o.evict(l.binding.attachment, l.entity, l.session)
	}
}

// evictLate handles a result that arrives after its task timed out or was reassigned: it instructs the handler to
// discard that task's session.
func (o *output) evictLate(a *Attachment, task uint64) {
	if e, ok := a.lateEvictions[task]; ok {
		delete(a.lateEvictions, task)
		a.frame.Evicts = append(a.frame.Evicts, e)
		o.markDirty(a)
	}
}

// sendPart sends the events that a multipart load has just read, as a task t that announces more parts. The next part
// is read once this one has been sent (resumeParts).
func (o *output) sendPart(l *LoadRequest, t *Task) {
	t.More, t.Events = true, l.Result.Events
	if l.taskID == 0 {
		l.taskID, l.binding.attachment.loads[l] = o.newID(), struct{}{}
		if l.entity != nil {
			l.session = o.newID()
			l.entity.snapshotAt = l.Result.Base
		}
		t.Base, t.Session, t.Carried, t.CarriedAt = Cold, l.session, l.Result.Snapshot, l.Result.Base
		t.Revision = l.Result.Head.Revision
		if l.Spec.MaxRevision > 0 {
			t.Revision = l.Spec.MaxRevision
		}
		l.Spec.MaxRevision = t.Revision // exclude events appended during the load
	} else {
		t.Follows = true
	}
	t.ID = l.taskID
	o.emit(l.binding.attachment, t)
	l.Spec.After = l.Result.Revision
	l.binding.attachment.parts = append(l.binding.attachment.parts, l)
}

// resumeParts requests the next part of each multipart load whose previous part has been sent to a.
func (o *output) resumeParts(a *Attachment) {
	parts := a.parts
	a.parts = nil
	for _, l := range parts {
		l.Result = event.LoadResult{}
		o.step.Loads = append(o.step.Loads, l)
	}
}
