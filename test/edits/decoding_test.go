package edits

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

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

// startWithEvent starts and stops an application in which a ticket's event has another type.
func (w *workspace) startWithEvent(name string, sample any) {
	w.t.Helper()
	_, options, service := w.build()
	ticket := service.Kinds[0].(*client.Entity[state, change, any])
	ticket.Events[name] = client.Versions[any]{0: sample}
	ticket.Fold = func(s state, _ any) state { return s }
	db, err := client.Start(testcluster.Context(w.t), options, service)
	w.must(err)
	w.must(db.Close())
}

func TestEditOfAStoredEventIsReported(t *testing.T) {
	const warning = "stored events may now decode differently"
	for m, remedy := range map[mode]string{sampling: "delete the data with gesta dev --reset", refolding: "empty data directory"} {
		t.Run(string(m), func(t *testing.T) {
			inWorkspace(t, func(w *workspace) {
				w.restartNode(m)
				w.startApp()
				w.create("ticket", 1)
				w.stopApp()

				w.startWithEvent("Refunded", renamedField{}) // none is stored
				w.startWithEvent("Sold", addedField{})
				if log := w.node.Log(); strings.Contains(log, warning) {
					w.t.Fatalf("harmless edits have caused a warning:\n%s", log)
				}

				w.startWithEvent("Sold", renamedField{})
				outputs := []string{w.node.Log()}
				if m == sampling {
					outputs = append(outputs, w.terminal())
				}
				for _, output := range outputs {
					for _, want := range []string{"ticket: " + warning, "Sold version 0 removes the field amount", remedy} {
						if !strings.Contains(output, want) {
							w.t.Errorf("got %q, want %q", output, want)
						}
					}
				}
			})
		})
	}
}
