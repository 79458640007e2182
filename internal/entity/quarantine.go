package entity

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// A command can crash the process that decides it, for example by exhausting memory or through a fault in a native
// library. Retrying it on one process after another would crash them all. But processes also stop for unrelated
// reasons, often several at once. Every loss therefore delays the request's next attempt, which contains the damage,
// while only a loss without another explanation counts toward a quarantine. DESIGN.md has the rules.

const (
	// maxStrikes is how many strikes lead to a quarantine. The first may be a coincidence.
	maxStrikes = 2
	// settleTime is how long it takes to notice all processes that stop together. A lost request waits this long for
	// its trial, and four times longer after each further loss.
	settleTime = 500 * time.Millisecond
	// noiseWindow is how long before and after a crash of another cause a loss is not a strike.
	noiseWindow = 10 * time.Second
	// minQuarantine is the initial duration of a quarantine. It doubles with each further strike, up to maxQuarantine.
	minQuarantine = 2 * time.Minute
	maxQuarantine = 30 * time.Minute
	// minNameQuarantine is the equivalent for a command name, which affects all entities.
	minNameQuarantine = 5 * time.Second
	// maxDoublings suffices for every delay to reach maxQuarantine.
	maxDoublings = 10
	// crashWindow is how long crashes are remembered after the last one.
	crashWindow = time.Hour
	// maxSuspects limits the number of records in a crashTracker.
	maxSuspects = 16_384
	// trialDuration is the longest time that the trial of one command delays the next. Most crashes happen immediately.
	trialDuration = 50 * time.Millisecond
	// lastProcessProtection is how long likely causes of a crash are kept away from a kind's last process.
	lastProcessProtection = time.Minute
)

// crashMonitor attributes handler crashes to the requests that were in flight, and determines when a suspect may be
// sent. Only the embedded crashTracker is safe for concurrent use.
type crashMonitor struct {
	*env
	faults *faultReporter

	partial []partialCrash // the recent crashes that other nodes may have seen too

	crashTracker
}

// statsOf returns the evidence that concerns a command.
func (m *crashMonitor) statsOf(cmd *command) crashStats {
	return m.lookup(cmd.entity.crashSubject(), cmd.call.Command, cmd.contentDigest, m.now)
}

// crashSubject returns the key under which crashes are recorded for the fold's entity.
func (f *fold) crashSubject() crashSubject { return crashSubject{kind: f.kind.name, key: f.call.Key} }

// contentDigest identifies the fold among the requests of its entity.
func (f *fold) contentDigest() (digest [32]byte) {
	if binary.BigEndian.PutUint64(digest[:], f.revision); f.done != nil {
		digest[8] = 1
	}
	return digest
}

// clearTask deletes the evidence against the requests of a task that a handler has answered.
func (m *crashMonitor) clearTask(t *activeTask) {
	if f := t.fold; f != nil {
		f.trial = nil
		m.clear(f.crashSubject(), "", f.contentDigest)
	}
	for cmd := t.commands.first; cmd != nil; cmd = cmd.next {
		cmd.trial = nil
		m.clear(t.entity.crashSubject(), cmd.call.Command, cmd.contentDigest)
	}
}

// recordCrash attributes the crash or hang of process a to the given tasks and multipart loads, and ends their trials.
// If exactly one request was on trial, it is the only candidate. known is true if the process was already hanging.
func (m *crashMonitor) recordCrash(a *Attachment, tasks []*activeTask, loads map[*LoadRequest]struct{}, known bool) {
	var all, tried []candidate
	add := func(c candidate, on **trial) {
		if t := *on; t != nil {
			c.admitted, *on = t.began, nil
			tried = append(tried, c)
		}
		all = append(all, c)
	}
	addCommand := func(cmd *command) {
		add(candidate{requestID: requestID{cmd.entity.crashSubject(), cmd.contentDigest()}, name: cmd.call.Command}, &cmd.trial)
	}
	addLoad := func(e *entity, f *fold) {
		if f != nil && !f.finished {
			add(candidate{requestID: requestID{f.crashSubject(), f.contentDigest()}}, &f.trial)
		} else if e != nil && e.queue.first != nil {
			addCommand(e.queue.first)
		}
	}
	for _, t := range tasks {
		if t.fold != nil || t.loadOnly {
			addLoad(t.entity, t.fold)
		}
		for cmd := t.commands.first; cmd != nil; cmd = cmd.next {
			addCommand(cmd)
		}
		if t.entity != nil {
			m.faults.logFailure(t.entity, errs.New(errs.Internal, "process %s stopped or hung while the task was in flight", a.name).With("reason", "handler_crashed"))
		}
	}
	byTask := func(a, b *LoadRequest) int { return cmp.Compare(a.taskID, b.taskID) }
	for _, l := range slices.SortedFunc(maps.Keys(loads), byTask) {
		addLoad(l.entity, l.fold)
	}
	c := crash{at: m.now, build: a.hello.Build, candidates: all, known: known}
	if len(tried) == 1 {
		c.candidates = tried
	}
	for _, b := range a.bindings {
		c.kinds = append(c.kinds, b.kind.name)
	}
	if a.shared {
		m.partial = append(m.partial, partialCrash{sharedCrash{a.processID, len(tried) > 0}, c})
		if len(all) == 0 { // it may have been busy for another node
			return
		}
	}
	sole := m.add(&c)
	for _, b := range a.bindings {
		if a.detached && len(c.candidates) > 0 {
			b.kind.countCrash(&sole, m.now)
		}
	}
}

// countCrash notes the loss of a busy process, for protectsLastProcess. sole is the evidence against the only
// candidate, or zero.
func (k *kind) countCrash(sole *evidence, now time.Time) {
	k.crashedAt = now
	switch {
	case sole.warrantsQuarantine():
		k.failedTrials = 0
	case sole.losses > 1:
		k.failedTrials++
	}
}

// protectsLastProcess reports whether a suspect must be kept away from the only process that remains after a crash. That
// requires more than a loss, because the other processes may have been stopped on purpose.
func (k *kind) protectsLastProcess(s *crashStats, now time.Time) bool {
	if len(k.bindings) != 1 || now.Sub(k.crashedAt) >= lastProcessProtection {
		return false
	}
	return s.request.losses > 1 && len(s.request.strikes) > 0 || s.request.losses > 0 && k.failedTrials >= maxStrikes ||
		s.entity.warrantsQuarantine() || s.name.warrantsQuarantine()
}

// trial is the permission to send a suspect to one process.
type trial struct {
	binding *binding
	began   time.Time
	entity  crashSubject
	// exclusive is true for a request that was lost repeatedly. It shares its process with no other suspect.
	exclusive bool
	// running reports whether the request still has this trial and has not been answered.
	running func() bool
}

// admission is the result of crashMonitor.admit.
type admission uint8

const (
	admitNow       admission = iota // the trial may begin
	admitLater                      // ask again at the next tick
	admitIfAlive                    // ask again when the process has responded
	admitOnAnother                  // wait for a further process
)

// admit determines whether a suspect of an entity may be sent to handler b. command is its name, or empty. It returns
// an error if the suspect is quarantined, or would have to wait longer than for a handler.
func (m *crashMonitor) admit(s *crashStats, entity crashSubject, command string, b *binding) (admission, error) {
	against, err := s.quarantine(entity, command, m.now)
	notBefore, a := s.notBefore(), b.attachment
	switch {
	case err != nil && m.now.Sub(against.last) < settleTime: // another crash may yet explain the last strike
		return admitLater, nil
	case err != nil:
		return 0, err
	case notBefore.Sub(m.now) > handlerWaitTimeout:
		return 0, errDelayed(entity, notBefore)
	case m.now.Before(notBefore):
		return admitLater, nil
	case b.kind.protectsLastProcess(s, m.now):
		return admitOnAnother, nil
	}
	a.trials = slices.DeleteFunc(a.trials, func(t *trial) bool { return !t.running() })
	// A request may depend on a fold of its own entity, so those do not exclude each other.
	if slices.ContainsFunc(a.trials, func(t *trial) bool { return t.entity != entity && (t.exclusive || s.request.losses > 1) }) {
		return admitLater, nil
	}
	if responded := time.Unix(0, a.lastResponse); responded.Before(notBefore) || m.now.Sub(responded) > settleTime {
		return admitIfAlive, nil
	}
	return admitNow, nil
}

// begin starts the trial of an admitted suspect and stores it in *slot. pending reports whether the request is
// unanswered.
func (m *crashMonitor) begin(s *crashStats, entity crashSubject, b *binding, slot **trial, pending func() bool) {
	t := &trial{binding: b, began: m.now, entity: entity, exclusive: s.request.losses > 1}
	t.running = func() bool { return *slot == t && pending() }
	*slot, b.attachment.trials = t, append(b.attachment.trials, t)
}

// admits reports whether t, which may be nil, permits a suspect with the given evidence to be sent to handler b. A
// loss in one of the suspect's groups ends the permission.
func (t *trial) admits(s *crashStats, b *binding) bool {
	return t != nil && t.binding == b && !t.began.Before(s.notBefore())
}

// quarantine returns the error for a request if it, its entity or its command name is quarantined, and the evidence for
// that.
func (s *crashStats) quarantine(entity crashSubject, command string, now time.Time) (*evidence, error) {
	const hint = "or until a different handler build replaces this one"
	if until := s.request.quarantinedUntil(minQuarantine, now); !until.IsZero() {
		what, n := "executing "+command, len(s.request.strikes)
		if command == "" {
			what = "computing the state"
		}
		return &s.request, errs.New(errs.Internal, "the handler failed: its process crashed or hung %d times while %s for %s/%s; nothing was written; check the handler's log; this request is quarantined until %s, %s", n, what, entity.kind, entity.key, formatTime(until), hint).
			With("reason", "handler_failed").With(CrashesDetail, strconv.Itoa(n))
	}
	if until := s.entity.quarantinedUntil(minQuarantine, now); !until.IsZero() {
		return &s.entity, errs.New(errs.Unavailable, "the handler process crashed or hung on the last %d requests for %s/%s; the command was not executed; the entity is quarantined until %s, %s", s.entity.losses, entity.kind, entity.key, formatTime(until), hint).
			With("reason", "circuit_breaker")
	}
	if until := s.name.quarantinedUntil(minNameQuarantine, now); !until.IsZero() {
		return &s.name, errs.New(errs.Unavailable, "%d handler processes of entity kind %s crashed or hung while executing %s, and no command with that name has completed since; the command was not executed; check the handler logs; at %s, one such command will be let through to test whether the handler has recovered", s.name.losses, entity.kind, command, formatTime(until)).
			With("reason", "circuit_breaker")
	}
	return nil, nil
}

// formatTime formats a time for an error message.
func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// errDelayed returns the error for a suspect whose trial cannot begin before the given time.
func errDelayed(entity crashSubject, until time.Time) error {
	return errs.New(errs.Unavailable, "handler processes stopped repeatedly during this or a similar request for %s/%s, possibly for unrelated reasons; it was not executed; check the handler logs, and retry after %s", entity.kind, entity.key, formatTime(until)).
		With("reason", ReasonHandlerLost).With("kind", entity.kind)
}

// errLastProcessProtected returns the error for a suspect that was not sent because it might crash the kind's last
// handler process.
func errLastProcessProtected(kind, key string) error {
	return errs.New(errs.Unavailable, "several handler processes of entity kind %s just crashed, possibly because of this command for %s/%s; the command was not executed, so that it cannot crash the last remaining process; check the handler logs and start more processes", kind, kind, key).
		With("reason", ReasonHandlerLost).With("kind", kind)
}

// admitSuspect reports whether an entity's next command may be sent to handler b, given recent crashes. Otherwise it
// has failed the command or made the entity wait.
func (x *executor) admitSuspect(e *entity, b *binding) bool {
	cmd, k := e.queue.first, e.kind
	if !x.crashes.nonEmpty.Load() {
		cmd.trial = nil
		return true
	}
	s := x.crashes.statsOf(cmd)
	if cmd.trial.admits(&s, b) {
		return true
	}
	if cmd.trial = nil; !s.suspicious() {
		return true
	}
	switch when, err := x.crashes.admit(&s, e.crashSubject(), cmd.call.Command, b); {
	case err != nil:
		e.queue.pop()
		x.commands.end(cmd, Outcome{}, err)
		x.advance(e)
	case when == admitOnAnother:
		e.awaitHandler()
	case when != admitNow:
		if when == admitIfAlive {
			x.folds.probe(b)
		}
		e.awaitsTrial = true
		k.deferred = append(k.deferred, e)
	case k.trialActive(x.now):
		e.awaitsTrial = true
		k.suspects = append(k.suspects, e)
	default:
		x.crashes.begin(&s, e.crashSubject(), b, &cmd.trial, func() bool { return cmd.phase <= phaseInTask })
		k.trial = cmd.trial
		return true
	}
	return false
}

// mayJoin reports whether a command may be added to a task for handler b. A suspect needs a trial and a task of its own.
func (m *crashMonitor) mayJoin(cmd *command, t *activeTask, b *binding) bool {
	if t.numCommands > 0 && (cmd.trial != nil || t.commands.first.trial != nil) {
		return false
	}
	if !m.nonEmpty.Load() {
		return true
	}
	s := m.statsOf(cmd)
	return !s.suspicious() || cmd.trial.admits(&s, b)
}

// trialActive reports whether the latest trial of a command has neither ended nor used up trialDuration. The kind's
// other suspects wait meanwhile, so that a crash identifies its cause.
func (k *kind) trialActive(now time.Time) bool {
	return k.trial != nil && k.trial.running() && now.Sub(k.trial.began) < trialDuration
}

// nextTrial resumes the entities of a kind whose next command is a waiting suspect, until one of them starts a trial.
func (x *executor) nextTrial(k *kind) {
	for len(k.suspects) > 0 && !k.trialActive(x.now) {
		e := k.suspects[0]
		k.suspects[0] = nil
		if k.suspects = k.suspects[1:]; len(k.suspects) == 0 {
			k.suspects = nil
		}
		e.awaitsTrial = false
		x.advance(e)
	}
}

// resumeDeferred asks again whether the deferred suspects of a kind may be sent.
func (x *executor) resumeDeferred(k *kind) {
	entities, folds := k.deferred, k.deferredFolds
	k.deferred, k.deferredFolds = nil, nil
	for _, e := range entities {
		e.awaitsTrial = false
		x.advance(e)
	}
	for _, f := range folds {
		x.folds.start(f)
	}
}

// admitSuspect is like the executor's method, for a fold.
func (fr *foldRunner) admitSuspect(f *fold, b *binding) bool {
	s, k := fr.crashes.lookup(f.crashSubject(), "", f.contentDigest, fr.now), f.kind
	if f.trial.admits(&s, b) {
		return true
	}
	if f.trial = nil; !s.suspicious() {
		return true
	}
	switch when, err := fr.crashes.admit(&s, f.crashSubject(), "", b); {
	case err != nil:
		fr.end(f, nil, err)
	case when == admitOnAnother:
		f.awaitsHandler = true
		k.folds = append(k.folds, f)
	case when != admitNow:
		if when == admitIfAlive {
			fr.probe(b)
		}
		k.deferredFolds = append(k.deferredFolds, f)
	default:
		fr.crashes.begin(&s, f.crashSubject(), b, &f.trial, func() bool { return !f.finished })
		return true
	}
	return false
}

// probe sends an empty task to a process, unless one is in flight. Its result shows that the process is alive.
func (fr *foldRunner) probe(b *binding) {
	if a := b.attachment; a.tasks[a.probeID] == nil {
		a.probeID = fr.newID()
		fr.emit(b, &fold{call: &Call{}, kind: b.kind, finished: true}, &Task{ID: a.probeID, Kind: b.kind.name, Base: Cold})
	}
}

// requestOf returns the identity of a call's command.
func requestOf(call *Call) requestID {
	return requestID{crashSubject{kind: call.Kind, key: call.Key}, event.RequestDigest(call.Command, &call.Payload)}
}

// CrashCount returns the crash count that the gateway sends along when it forwards a call. It covers only the duration
// of a first quarantine, because this node may not learn that the command has since succeeded elsewhere.
func (d *Dispatcher) CrashCount(call *Call) int {
	now := d.clock.Now()
	s := d.core.crashes.lookup(crashSubject{kind: call.Kind, key: call.Key}, "", func() [32]byte { return requestOf(call).digest }, now)
	if now.Sub(s.request.last) >= minQuarantine {
		return 0
	}
	return s.forwarded()
}

// RecordCrashes records the crash count that another node has reported for a call's command.
func (d *Dispatcher) RecordCrashes(call *Call, crashes int) {
	d.core.crashes.raise(requestOf(call), crashes, d.core.directory.fleet(call.Kind).builds(), d.clock.Now())
}

// ForgetCrashes deletes the evidence against a call's command, which a handler on another node has answered.
func (d *Dispatcher) ForgetCrashes(call *Call) {
	id := requestOf(call)
	d.core.crashes.clear(id.entity, call.Command, func() [32]byte { return id.digest })
}
