package entity

import (
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// A command can crash the process that decides it, for example by exhausting memory or through a fault in a native
// library. Retrying it on one process after another would crash them all. Commands that were in flight during a crash
// therefore become suspects, which are retried one at a time. A suspect that crashes a second process is quarantined:
// it is rejected no matter how often it is resent.

const (
	// maxCrashes is how many handler processes a command may crash before it is quarantined. The first crash may have
	// had another cause.
	maxCrashes = 2
	// minQuarantine is the initial duration of a quarantine. It doubles with each further crash, up to maxQuarantine.
	minQuarantine = 2 * time.Minute
	maxQuarantine = 30 * time.Minute
	// minNameQuarantine is how long all commands with one name are rejected after maxCrashes crashes without a success,
	// across all entities. It doubles with each further crash.
	minNameQuarantine = 5 * time.Second
	// crashWindow is how long crashes are remembered after the last one.
	crashWindow = time.Hour
	// maxSuspects limits the number of records in a crashTracker.
	maxSuspects = 16_384
	// trialDuration is the longest time that the retry of one suspect delays the next. Most crashes happen immediately.
	trialDuration = 50 * time.Millisecond
	// lastProcessProtection is how long suspects are kept away from a kind's last process after several others have
	// crashed.
	lastProcessProtection = time.Minute
)

// crashMonitor attributes handler crashes to the commands and entities that were in flight, and determines which
// commands are suspect or quarantined. Only the embedded crashTracker is safe for concurrent use.
type crashMonitor struct {
	*env
	faults *faultReporter

	crashTracker
}

// isSuspect reports whether a command may have crashed a handler and must be sent in a task of its own. It also stores
// the answer in cmd.suspect.
func (m *crashMonitor) isSuspect(cmd *command) bool {
	s := m.statsOf(cmd)
	cmd.suspect = s.suspicious()
	return cmd.suspect
}

// statsOf returns the recent handler crashes that concern a command.
func (m *crashMonitor) statsOf(cmd *command) crashStats {
	return m.lookup(cmd.entity.crashSubject(), cmd.call.Command, cmd.contentDigest, m.now)
}

// quarantineError returns the error for a command if it, its entity or its name is quarantined according to its crash
// statistics s. It returns nil if the command may be tried.
func (m *crashMonitor) quarantineError(cmd *command, s *crashStats) error {
	until, whole := s.quarantine(m.now)
	at := until.UTC().Format(time.RFC3339)
	nameUntil := s.lastNameCrash.Add(min(minNameQuarantine<<min(max(s.nameCrashes-maxCrashes, 0), 10), maxQuarantine))
	switch {
	case until.IsZero() && s.nameCrashes >= maxCrashes && m.now.Before(nameUntil):
		return errNameQuarantined(cmd, s.nameCrashes, nameUntil.UTC().Format(time.RFC3339))
	case until.IsZero():
		return nil
	case whole:
		return errEntityQuarantined(cmd.entity.kind.name, cmd.entity.key, s.streak, at)
	}
	return errCommandQuarantined(cmd.entity.kind.name, cmd.entity.key, cmd.call.Command, s.crashes, at)
}

// errNameQuarantined returns the error for a command that is rejected until the given time, because commands with its
// name have crashed that many handler processes.
func errNameQuarantined(cmd *command, crashes int, until string) error {
	return errs.New(errs.Unavailable, "%d handler processes of entity kind %s crashed or hung while executing %s, and no command with that name has completed since; the command was not executed; check the handler logs; at %s, one such command will be let through to test whether the handler has recovered", crashes, cmd.entity.kind.name, cmd.call.Command, until).
		With("reason", "circuit_breaker")
}

// errEntityQuarantined returns the error for a call that is rejected until the given time, because the last streak
// tasks of its entity each crashed a handler.
func errEntityQuarantined(kind, key string, streak int, until string) error {
	return errs.New(errs.Unavailable, "the handler process crashed or hung on the last %d tasks for %s/%s; the command was not executed; the entity is quarantined until %s, or until a different handler build replaces this one", streak, kind, key, until).
		With("reason", "circuit_breaker")
}

// errLastProcessProtected returns the error for a suspect that was not sent because it might crash the kind's last
// handler process.
func errLastProcessProtected(kind, key string) error {
	return errs.New(errs.Unavailable, "several handler processes of entity kind %s just crashed, possibly because of this command for %s/%s; the command was not executed, so that it cannot crash the last remaining process; check the handler logs and start more processes", kind, kind, key).
		With("reason", "handler_lost").With("kind", kind)
}

// errCommandQuarantined returns the error for a command, or a state query if command is empty, that is rejected until
// the given time because it crashed that many handler processes.
func errCommandQuarantined(kind, key, command string, crashes int, until string) error {
	what := "executing " + command
	if command == "" {
		what = "computing the state"
	}
	return errs.New(errs.Internal, "the handler failed: its process crashed or hung %d times while %s for %s/%s; nothing was written; check the handler's log; this request is quarantined until %s, or until a different handler build replaces this one", crashes, what, kind, key, until).
		With("reason", "handler_failed").With(CrashesDetail, strconv.Itoa(crashes))
}

// admitSuspect reports whether an entity's next command may be sent, given recent handler crashes. It fails a
// quarantined command. It makes a suspect wait while another of the kind is on trial or only one process is left, and
// otherwise starts its trial.
func (x *executor) admitSuspect(e *entity) bool {
	if !x.crashes.nonEmpty.Load() {
		return true
	}
	cmd, k := e.queue.first, e.kind
	s := x.crashes.statsOf(cmd)
	if cmd.suspect = s.suspicious(); !cmd.suspect {
		return true
	}
	if err := x.crashes.quarantineError(cmd, &s); err != nil {
		e.queue.pop()
		x.commands.end(cmd, Outcome{}, err)
		x.advance(e)
		return false
	}
	switch {
	case k.trial == cmd:
	case k.trialActive(x.now):
		e.awaitsTrial = true
		k.suspects = append(k.suspects, e)
		return false
	case k.protectsLastProcess(x.now):
		e.awaitHandler()
		return false
	default:
		k.trial, k.trialEnds = cmd, x.now.Add(trialDuration)
	}
	return true
}

// trialActive reports whether a suspect is being retried and has neither been decided nor used up trialDuration. The
// kind's other suspects wait meanwhile, so that a crash identifies its cause.
func (k *kind) trialActive(now time.Time) bool {
	return k.trial != nil && k.trial.phase <= phaseInTask && now.Before(k.trialEnds)
}

// protectsLastProcess reports whether suspects must be kept away from the only remaining process, because others have
// just crashed.
func (k *kind) protectsLastProcess(now time.Time) bool {
	return len(k.bindings) == 1 && k.crashed >= maxCrashes && now.Sub(k.crashedAt) < lastProcessProtection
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

// crashCharges tracks the commands that one crash has been attributed to, across all tasks of the crashed process, so
// that the crash counts against at most one suspect and only once per command name.
type crashCharges struct {
	suspected bool     // a suspect has been charged
	names     []string // command names that have been charged
}

// recordCrash attributes a crash or hang to a task that was in flight: to its entity, its commands and their names.
// charges is shared by all tasks of the process. If the process had several suspects, only the first is charged.
func (m *crashMonitor) recordCrash(t *activeTask, charges *crashCharges) {
	if t.entity == nil && t.fold.finished {
		return
	}
	if t.entity == nil {
		t.fold.crashes++
		m.add(crashSubject{kind: t.fold.kind.name, key: t.fold.call.Key}, t.binding.attachment.hello.Build, m.now)
		return
	}
	var commands [][32]byte
	if first := t.entity.queue.first; t.loadOnly && first != nil {
		commands = append(commands, first.contentDigest())
	}
	for cmd := t.commands.first; cmd != nil; cmd = cmd.next {
		if cmd.suspect {
			if charges.suspected {
				return
			}
			charges.suspected = true
		}
		// A command that has caused a crash before is charged individually, not by its name.
		if name := cmd.call.Command; name != "" && !slices.Contains(charges.names, name) && m.statsOf(cmd).crashes == 0 {
			charges.names = append(charges.names, name)
			m.add(crashSubject{kind: t.entity.kind.name, command: name}, t.binding.attachment.hello.Build, m.now)
		}
		if d := cmd.contentDigest(); !slices.Contains(commands, d) {
			commands = append(commands, d)
		}
	}
	m.add(t.entity.crashSubject(), t.binding.attachment.hello.Build, m.now, commands...)
	m.faults.logFailure(t.entity, errs.New(errs.Internal, "process %s crashed or hung while the task was in flight", t.binding.attachment.name))
}

// recordLoadCrash attributes a crash to the entity whose multipart load the process was receiving. It does nothing if
// the process did not crash or no part was sent.
func (m *crashMonitor) recordLoadCrash(l *LoadRequest) {
	if l.taskID == 0 || !l.binding.attachment.crashed {
		return
	}
	if l.fold != nil {
		l.fold.crashes++
		m.add(crashSubject{kind: l.fold.kind.name, key: l.fold.call.Key}, l.binding.attachment.hello.Build, m.now)
	} else if first := l.entity.queue.first; first != nil {
		m.add(l.entity.crashSubject(), l.binding.attachment.hello.Build, m.now, first.contentDigest())
	}
}

// CrashCount returns the number of handler processes that a call's command has crashed, including those reported by
// other nodes. The gateway sends it along when it forwards the call.
func (d *Dispatcher) CrashCount(call *Call) int {
	contents := func() [32]byte { return event.RequestDigest(call.Command, &call.Payload) }
	s := d.core.crashes.lookup(crashSubject{kind: call.Kind, key: call.Key}, "", contents, d.clock.Now())
	return s.crashes
}

// RecordCrashes records that, according to another node, a call's command has crashed that many handler processes.
func (d *Dispatcher) RecordCrashes(call *Call, crashes int) {
	d.core.crashes.raise(crashSubject{kind: call.Kind, key: call.Key}, event.RequestDigest(call.Command, &call.Payload), crashes, d.clock.Now())
}

// mayStart reports whether a fold may be sent, given the handler crashes recorded for its entity. If not, it has failed
// the fold as quarantined, or made it wait to protect the kind's last process.
func (fr *foldRunner) mayStart(f *fold) bool {
	s := fr.crashes.lookup(crashSubject{kind: f.kind.name, key: f.call.Key}, "", func() (none [32]byte) { return none }, fr.now)
	until, _ := s.quarantine(fr.now)
	at := until.UTC().Format(time.RFC3339)
	switch {
	case !until.IsZero():
		fr.end(f, nil, errEntityQuarantined(f.kind.name, f.call.Key, s.streak, at))
	case f.crashes >= maxCrashes:
		fr.end(f, nil, errCommandQuarantined(f.kind.name, f.call.Key, "", f.crashes, fr.now.Add(minQuarantine).UTC().Format(time.RFC3339)))
	case s.streak > 0 && f.kind.protectsLastProcess(fr.now):
		f.awaitsHandler = true
		f.kind.folds = append(f.kind.folds, f)
	default:
		return true
	}
	return false
}

// countCrash counts the crash of a process in each of its kinds that still has other processes, for
// kind.protectsLastProcess.
func (m *crashMonitor) countCrash(a *Attachment) {
	for _, b := range a.bindings {
		if k := b.kind; len(k.bindings) > 0 {
			k.crashed++
			k.crashedAt = m.now
		}
	}
}
