package edits

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

const misreadWarning = "stored events may now decode differently"

// The edits of an event's type.
type (
	renamedField struct {
		Key   string `json:"key"`
		Type  int    `json:"type"`
		Price int    `json:"price,omitempty"`
	}
	addedField struct {
		change
		Note string `json:"note,omitempty"`
	}
)

// startWithEvent starts and stops an application in which a ticket's event has another type. It stores the events.
func (w *workspace) startWithEvent(name string, sample any, events ...any) {
	w.t.Helper()
	_, options, service := w.build()
	ticket := service.Kinds[0].(*client.Entity[state, change, any])
	ticket.Events[name] = client.Versions[any]{0: sample}
	ticket.Fold = func(s state, _ any) state { return s }
	ticket.Decide = func(state, change, *client.About) (client.Decision[any], error) {
		return client.Decision[any]{Events: events}, nil
	}
	ctx := testcluster.Context(w.t)
	db, err := client.Start(ctx, options, service)
	w.must(err)
	_, err = ticket.Send(ctx, db, "edited", change{}, "")
	w.must(err)
	w.must(db.Close())
}

func TestEditOfAStoredEventIsReported(t *testing.T) {
	for m, remedy := range map[mode]string{sampling: "delete the data with gesta dev --reset", refolding: "empty data directory"} {
		t.Run(string(m), func(t *testing.T) {
			inWorkspace(t, func(w *workspace) {
				w.restartNode(m)
				w.startApp()
				w.create("ticket", 1)
				w.stopApp()

				w.startWithEvent("Refunded", renamedField{}) // none is stored
				w.startWithEvent("Sold", addedField{})
				if log := w.node.Log(); strings.Contains(log, misreadWarning) {
					w.t.Fatalf("harmless edits have caused a warning:\n%s", log)
				}

				w.startWithEvent("Sold", renamedField{})
				outputs := []string{w.node.Log()}
				if m == sampling {
					outputs = append(outputs, w.terminal())
				}
				for _, output := range outputs {
					for _, want := range []string{"ticket: " + misreadWarning, "Sold version 0 removes the field amount", remedy} {
						if !strings.Contains(output, want) {
							w.t.Errorf("got %q, want %q", output, want)
						}
					}
				}
			})
		})
	}
}

func TestUndoneEditIsReportedOnlyIfEventsWereStored(t *testing.T) {
	inWorkspace(t, func(w *workspace) {
		expectWarning := func(sample any, want bool) {
			w.t.Helper()
			w.restartNode(sampling) // as after each edit in Java and Go
			before := strings.Count(w.node.Log(), misreadWarning)
			w.startWithEvent("Sold", sample)
			if got := strings.Count(w.node.Log(), misreadWarning) > before; got != want {
				w.t.Fatalf("with %T, a warning was logged: %t, want %t", sample, got, want)
			}
		}
		w.restartNode(sampling)
		w.startApp()
		w.create("ticket", 1)
		w.stopApp()
		for range 2 {
			expectWarning(renamedField{}, true)
			expectWarning(change{}, false)
		}

		expectWarning(renamedField{}, true)
		time.Sleep(time.Second) // a later recorded time
		w.startWithEvent("Sold", renamedField{}, renamedField{Key: "later", Price: 5})
		expectWarning(change{}, true)
	})
}
