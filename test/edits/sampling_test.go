package edits

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestOnlyAnEditedKindIsRebuilt(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.populate()
		w.restartApp()
		w.expectKept("ticket")

		w.stopApp()
		w.restartNode(sampling) // the application fails to start in this run
		w.restartNode(sampling)
		w.edit("ticket", named)
		w.edit("venue", refunded) // no such event is stored
		w.startApp()
		w.expectMessage("ticket: states have changed; rebuilding tickets, constraint ticket-name")
		w.expectKept("venue")
		w.expectCurrent()
	})
}

func TestSampleLimitsWhatIsNoticed(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.startApp()
		first := w.create("ticket", int(limits.RefoldedEvents)/2)
		w.restartApp()
		unsampled := slices.IndexFunc(w.keys("ticket"), func(key string) bool { return !w.app.folded["ticket/"+key] })
		if unsampled >= 0 || w.terminal() != "" {
			w.t.Fatalf("a small topic has an unfolded entity at %d, and the messages %q; want neither", unsampled, w.terminal())
		}

		w.send("ticket", first, refunded)
		w.create("ticket", 4*limits.States)
		w.restartApp()
		unsampled = slices.IndexFunc(w.keys("ticket"), func(key string) bool { return !w.app.folded["ticket/"+key] })
		w.folds["ticket"] = fold{factors: [eventTypes]int{sold: 1}, only: w.keys("ticket")[unsampled]}
		w.restartApp()
		w.expectKept("ticket")

		w.folds["ticket"] = fold{factors: [eventTypes]int{refunded: 1}, only: first} // it has the newest such event
		w.restartApp()
		w.expectCurrent()
	})
}

func TestLastEventOfAScriptIsSampled(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.populate()
		w.awaitSample()
		w.folds["ticket"] = fold{factors: [eventTypes]int{sold: 1}, only: w.create("ticket", 1)}
		w.restartApp()
		w.expectCurrent()
	})
}

func TestUnsampledEventTypeCausesARebuild(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.populate()
		w.awaitSample()
		w.send("ticket", w.keys("ticket")[0], refunded)
		w.rows(w.app.Client, "ticket")
		w.killApp()
		w.edit("ticket", refunded)
		w.startApp()
		w.expectMessage("ticket: no complete sample")
		w.expectCurrent()
	})
}

func TestSampleOfAnEarlierRunIsIgnored(t *testing.T) {
	for _, m := range []mode{sampling, refolding, production} {
		t.Run(string(m), func(t *testing.T) {
			inWorkspace(t, func(w *workspace) {
				w.populate()
				w.stopApp()
				w.restartNode(m)
				w.edit("ticket", sold)
				w.startApp()
				w.create("ticket", 1)
				w.rows(w.app.Client, "ticket")
				w.stopApp()
				w.node.Crash()

				w.startNode(sampling)
				w.folds["ticket"] = fold{}
				w.startApp()
				w.expectMessage("ticket: no complete sample")
				w.expectCurrent()
			})
		})
	}
}

func TestInterruptedRebuildUsesNoSnapshots(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.populate()
		w.stopApp()
		w.edit("ticket", sold)
		w.abortStart("ticket", isChecked)
		time.Sleep(time.Minute)
		w.startApp()
		w.expectMessage("ticket: 6 sampled states are unchanged")
		w.expectCurrent()
	})
}

func TestQueriesWaitForTheCheck(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.populate()
		w.stopApp()
		w.delay = 100 * time.Millisecond
		for _, isEdited := range []bool{false, true} {
			if isEdited {
				w.edit("ticket", sold)
			}
			_, _, service := w.build()
			stop := testcluster.Serve(w.t, w.node.Client(), service) // unlike Start, it does not wait
			if got, want := w.rows(w.node.Client(), "ticket"), w.foldedRows("ticket", w.folds["ticket"]); !slices.Equal(got, want) {
				w.t.Errorf("got the rows %q, want %q", got, want)
			}
			stop()
		}
	})
}

func TestSuspendedHandlerIsCheckedWhenItTakesOver(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.populate()
		first := w.app
		w.startApp()
		w.expectKept("ticket")
		w.must(w.app.Close())
		w.edit("ticket", named)
		w.startApp()
		w.expectCurrent()

		w.must(w.app.Close())
		w.app, w.folds["ticket"] = first, fold{}
		w.awaitSample()
		w.expectCurrent()
	})
}

func TestFailingFoldCausesARebuild(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.populate()
		newest := w.create("ticket", 1)
		w.stopApp()
		w.folds["ticket"] = fold{failsOn: newest}
		_, _, service := w.build()
		stop := testcluster.Serve(w.t, w.node.Client(), service)
		if rows := w.rows(w.node.Client(), "ticket"); !strings.Contains(rows[len(rows)-1], "in 1 of the rows") {
			w.t.Errorf("got the rows %q, want a warning about one", rows)
		}
		w.expectMessage("ticket: a sampled state cannot be computed; rebuilding")
		stop()

		w.folds["ticket"] = fold{}
		w.startApp()
		w.expectMessage("ticket: no complete sample")
		w.expectCurrent()
	})
}

func TestSampleFollowsErasures(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.populate()
		withGap := w.create("ticket", 1)
		reader := w.app.Read(w.t.Context(), client.StreamScope("ticket", withGap), client.ReadOptions{Backwards: true})
		defer reader.Close()
		sale, err := reader.Next()
		w.must(err)
		w.send("ticket", withGap, refunded)
		erased := w.create("ticket", 1)
		w.awaitSample()

		// Like a compacted entity, this one can then be loaded only from a snapshot.
		_, err = w.app.Erase(w.t.Context(), "ticket", []string{withGap}, client.EraseOptions{Events: []string{sale.ID}, Now: true})
		w.must(err)
		w.erase("ticket", erased)
		w.awaitSample()
		w.stopApp()
		w.restartNode(sampling)
		w.startApp()
		w.expectKept("ticket")
		w.expectCurrent()

		saved, err := os.ReadFile(filepath.Join(w.node.Config.Data, "cache", "folds"))
		w.must(err)
		if strings.Contains(string(saved), "customer") {
			w.t.Errorf("the saved sample has keys: %q", saved)
		}
	})
}

// A large sample is computed in several rounds, so an erasure can remove entities that a later round needs.
func TestErasureDuringSamplingKeepsTheSample(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.limits.States = 100
		w.restartNode(sampling)
		w.delay = 100 * time.Millisecond
		w.startApp()
		w.create("ticket", 80)
		time.Sleep(time.Minute)

		for _, key := range w.keys("ticket")[:40] {
			w.erase("ticket", key)
			time.Sleep(w.delay)
		}
		time.Sleep(time.Minute)
		w.restartApp()
		w.expectMessage("sampled states are unchanged; tables kept")
		w.expectCurrent()
	})
}

func TestChangedTypesCauseARebuild(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.populate()
		w.stopApp()
		_, _, service := w.build()
		ticket := service.Kinds[0].(*client.Entity[state, change, any])
		ticket.Events["Moved"] = client.Versions[any]{0: struct{ Seat string }{}}
		testcluster.Serve(w.t, w.node.Client(), service)
		w.rows(w.node.Client(), "ticket")
		w.expectMessage("ticket: types have changed; rebuilding")
	})
}

func TestRefoldRecordsClaimsAgainAfterARestartOfTheNode(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		w.restartNode(refolding)
		w.populate()
		w.stopApp()
		w.restartNode(refolding)
		w.edit("ticket", named)
		w.startApp()
		w.expectCurrent()
	})
}
