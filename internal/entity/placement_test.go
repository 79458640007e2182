package entity

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func kindWithCommands(commands ...string) *gestav1.EntityKind {
	k := &gestav1.EntityKind{}
	for _, c := range commands {
		k.Commands = append(k.Commands, &gestav1.CommandType{Name: c})
	}
	return k
}

func kindWithEventVersions(versions ...uint32) *gestav1.EntityKind {
	return &gestav1.EntityKind{Events: []*gestav1.EventType{{Name: "E", Versions: versions}}}
}

// assertServedBy asserts that a command is sent to the given handler and answered.
func (s *harness) assertServedBy(key, command string, by *Attachment) {
	s.Helper()
	c := s.command(key, command)
	if len(s.tasks) != 1 || s.handlerByTask[s.tasks[0].ID] != by {
		s.Fatalf("%s for %s was not sent to the handler that supports it: %v", command, key, c.Err)
	}
	s.respond(true)
	s.failed(c, errs.Rejected, "rejection_code", "no")
}

// A command goes to a build that supports it, both while a newer attachment without it is present and after that one
// has left.
func TestRoutingByCommand(t *testing.T) {
	s := newHarness(t, kindWithCommands("Deposit", "Gift"))
	fresh := s.att
	for range 2 {
		old := s.attach(kindWithCommands("Deposit"))
		for i := range 20 {
			s.assertServedBy(fmt.Sprint(i), "Gift", fresh)
		}
		refused := s.command("a", "Theft")
		if s.failed(refused, errs.Invalid, "field", "command"); !strings.HasSuffix(refused.Err.Error(), ": Deposit, Gift") {
			s.Fatal(refused.Err)
		}
		s.core.Detach(old, "left")
		s.assertServedBy("a", "Gift", fresh)
	}
}

// The error for an unknown command indicates when the list of supported commands is truncated.
func TestManyCommands(t *testing.T) {
	var all []string
	for i := range 40 {
		all = append(all, fmt.Sprintf("Command%02d", i))
	}
	s := newHarness(t, kindWithCommands(all...))
	if refused := s.command("a", "Theft"); !strings.HasSuffix(refused.Err.Error(), "Command31 and 8 more") {
		s.Fatal(refused.Err)
	}
}

// An entity moves between builds as its commands require, preserving their order.
func TestEntityMovesBetweenBuilds(t *testing.T) {
	s := newHarness(t, kindWithCommands("New"))
	fresh, old := s.att, s.attach(kindWithCommands("Old"))
	for range 3 {
		s.command("a", "Old")
		s.command("a", "New")
		for _, by := range []*Attachment{old, fresh} {
			if len(s.tasks) != 1 || s.handlerByTask[s.tasks[0].ID] != by {
				t.Fatalf("got %d tasks, want one at the matching handler", len(s.tasks))
			}
			s.respond(true)
		}
	}
	if len(s.evicts) != 5 {
		t.Errorf("%d of 6 sessions were evicted", len(s.evicts))
	}
}

// A command that was waiting for a handler is rejected once the attached handler turns out not to support it.
func TestUnsupportedWaitingCommand(t *testing.T) {
	s := newHarness(t, kindWithCommands("Old"))
	s.core.Detach(s.att, "left")
	c := s.command("a", "New")
	if c.Err != nil {
		t.Fatal("the command was rejected before a handler attached:", c.Err)
	}
	s.attach(kindWithCommands("Old"))
	s.failed(c, errs.Invalid, "field", "command")
}

// The last attempt of a client's retries has less time left than the wait for a handler, and must still name the cause.
func TestDeadlineNamesMissingHandler(t *testing.T) {
	s := newHarness(t, kindWithCommands("C"))
	s.core.Detach(s.att, "left")
	read := &Call{Request: Request{Kind: "k", Key: "a"}, Received: s.now, Deadline: s.now.Add(time.Second)}
	s.core.Fold(read, 1)
	s.settle()
	s.wait(2 * time.Second)
	s.failed(read, errs.Unavailable, "reason", "no_handler")
}

// An entity with a new event version is served only by the build that reads it. Without that build, callers wait and
// then get an explanation.
func TestRoutingByEventVersion(t *testing.T) {
	s := newHarness(t, kindWithEventVersions(0))
	old, fresh := s.att, s.attach(kindWithEventVersions(0, 1))
	event := eventwire.AppendEvent(nil, &eventwire.Event{ID: "e", Type: "E", SchemaVersion: 1})
	s.events = [][]byte{eventwire.AppendRecorded(nil, event, 1, 1, []byte("k"), nil, 0)}
	for i := range 20 {
		s.assertServedBy(fmt.Sprint(i), "C", fresh)
	}
	s.core.Detach(fresh, "left")
	c := s.send("a")
	fold := &Call{Request: Request{Kind: "k", Key: "a"}, Received: s.now, Deadline: s.now.Add(time.Minute)}
	s.core.Fold(fold, 1)
	s.settle()
	s.wait(handlerWaitTimeout)
	s.failed(c, errs.Unavailable, "unreadable", "E version 1")
	s.failed(fold, errs.Unavailable, "unreadable", "E version 1")
	c = s.send("a")
	fresh = s.attach(kindWithEventVersions(0, 1))
	if len(s.tasks) != 1 || s.handlerByTask[s.tasks[0].ID] != fresh {
		t.Fatal("the command did not wait for a suitable handler:", c.Err)
	}
	s.respond(true)
	s.events = nil
	s.core.Detach(fresh, "left")
	s.assertServedBy("a", "C", old)
}
