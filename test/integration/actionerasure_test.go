package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestEraseSenderOfActions erases an entity that has delivered, parked and blocked actions, and more timers than one
// commit can end. It is recreated before the files are rewritten, and its new actions must survive.
func TestEraseSenderOfActions(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	testcluster.Run(t, func(t *testing.T) {
		x, notes, ctx := newErasureFixture(t), newNoteService(), t.Context()
		x.n.Stop()
		x.n.Config.Data, x.n.Config.Limits.IDWindow = t.TempDir(), time.Minute
		x.start()
		stop := notes.serve(t, x.n, "customers", "reader")
		const sender = "customers/c-1"
		postNote(t, x.db, sender, postNotes{To: "r", Notes: []string{personalData, poisonNote + personalData, "b" + personalData}})
		for _, name := range []string{"t", "t", "u", "v"} { // the second round replaces the first
			postNote(t, x.db, sender, postNotes{To: "r", Notes: slices.Repeat([]string{name + personalData}, 50), After: time.Hour})
		}
		x.check(x.db.CancelTimer(ctx, "customers", "c-1", "t0"))
		postNote(t, x.db, "customers/c-2", postNotes{To: "r", Notes: []string{"other"}, After: time.Hour})
		awaitActions(t, x.db, client.ActionQuery{}, poisonNote+personalData+":parked b"+personalData+":blocked")
		postNote(t, x.db, sender, postNotes{To: "r", Notes: []string{"t" + personalData}, After: time.Hour}) // delays the rewrite

		const pending = 152
		for _, dry := range []bool{true, false} {
			all, err := x.db.Erase(ctx, "customers", []string{"c-1"}, client.EraseOptions{DryRun: dry})
			if x.check(err); all[0].UndeliveredActions != pending {
				t.Errorf("with dry run %v, got %d undelivered actions, want %d", dry, all[0].UndeliveredActions, pending)
			}
		}
		day := 24 * time.Hour
		if got := listedTimers(t, x.db, client.TimerQuery{DueWithin: &day}); got != "c-2:o0" {
			t.Errorf("the timers after the erasure are %q", got)
		}
		awaitActions(t, x.db, client.ActionQuery{}, "")
		postNote(t, x.db, sender, postNotes{To: "r", Notes: []string{"new"}})
		notes.await(t, "r", personalData, "new")
		x.check(x.db.PauseSubscription(ctx, "@actions.reader"))
		postNote(t, x.db, sender, postNotes{To: "r", Notes: []string{"later", "last"}})
		postNote(t, x.db, sender, postNotes{To: "r", Notes: []string{"timer"}, After: time.Hour})
		if len(filesWith(t, x.n.Config.Data, personalData)) == 0 {
			t.Fatal("the files were rewritten too early for this test")
		}

		x.awaitNoFile()
		eventuallyEqual(t, "the receipt", fmt.Sprint("erased ", pending), func() string {
			e := receipt(t, x.db)
			return fmt.Sprint(e.State, " ", e.UndeliveredActions)
		})
		x.check(x.db.ResumeSubscription(ctx, "@actions.reader"))
		x.check(x.db.FireTimer(ctx, "customers", "c-1", "t0"))
		notes.await(t, "r", personalData, "new", "later", "last", "timer")

		stop()
		x.n.Stop()
		if report, err := inspect.Check(inspect.Options{FS: vfs.OS(), Dir: x.n.Config.Data}); err != nil || len(report.Findings) > 0 {
			t.Errorf("the check of the data directory found %+v, %v", report.Findings, err)
		}
	})
}

// TestDeleteTopicOfSenders checks that deleting a topic removes the timers and actions of its entities, and no others.
func TestDeleteTopicOfSenders(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	testcluster.Run(t, func(t *testing.T) {
		x, notes, ctx := newErasureFixture(t), newNoteService(), t.Context()
		notes.serve(t, x.n, "writer", "editor")
		for kind, text := range map[string]string{"writer": personalData, "editor": "kept"} {
			postNote(t, x.db, kind+"/k", postNotes{To: "r", Notes: []string{text}})
			postNote(t, x.db, kind+"/k", postNotes{To: "r", Notes: []string{text + "-timer"}, After: time.Hour})
		}
		_, err := x.db.DeleteTopicWithEvents(ctx, "writer", false)
		x.check(err)
		x.awaitNoFile()
		day := 24 * time.Hour
		if got := listedTimers(t, x.db, client.TimerQuery{DueWithin: &day}); got != "k:k0" {
			t.Errorf("the remaining timers are %q", got)
		}

		<-time.After(time.Minute) // until the attempt that was waiting for a handler has ended
		_, err = x.db.CreateTopic(ctx, "writer")
		x.check(err)
		notes.serve(t, x.n, "reader")
		notes.await(t, "r", "kept")
		postNote(t, x.db, "writer/k", postNotes{To: "r", Notes: []string{"new"}})
		notes.await(t, "r", "kept", "new")
	})
}

// TestActionsAfterRecovery checks that a recovery and --paused stop timers and delivery until they are resumed, while
// decisions still store their actions.
func TestActionsAfterRecovery(t *testing.T) {
	testkit.Slow(t, "restores a node")
	testcluster.Run(t, func(t *testing.T) {
		x, notes, ctx := newRecoveryFixture(t), newNoteService(), t.Context()
		restarts := map[string]func(){
			"recovered": func() { x.restore(x.copyData(), time.Minute) },
			"paused": func() {
				x.n.Stop()
				<-time.After(time.Minute)
				x.n.Config.Paused = true
				x.start()
				x.n.Config.Paused = false
			},
		}
		for _, key := range []string{"recovered", "paused"} {
			stop := notes.serve(t, x.n, "writer")
			postNote(t, x.db, "writer/w", postNotes{To: key, Notes: []string{"before"}})
			postNote(t, x.db, "writer/w", postNotes{To: key, Notes: []string{"timer"}, After: 30 * time.Second})
			stop()
			restarts[key]()

			stop = notes.serve(t, x.n, "writer", "reader")
			postNote(t, x.db, "writer/w", postNotes{To: key, Notes: []string{"after"}})
			x.n.Settle()
			notes.await(t, key)
			awaitActions(t, x.db, client.ActionQuery{}, "before:pending after:pending")
			if got := listedTimers(t, x.db, client.TimerQuery{DueWithin: new(time.Duration)}); got != "w:t0" {
				t.Errorf("%s: the overdue timers are %q", key, got)
			}
			x.expectText(x.warnings(), "gesta timers resume", "gesta subscriptions resume")

			x.resume("@actions.reader", "@actions.writer")
			notes.await(t, key, "before", "after")
			x.check(x.db.ResumeTimers(ctx))
			notes.await(t, key, "before", "after", "timer")
			if got := x.warnings(); strings.Contains(got, "resume") {
				t.Errorf("%s: still paused: %s", key, got)
			}
			stop()
		}
	})
}
