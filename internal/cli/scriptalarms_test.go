package cli

import (
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/gesta-db/gesta/client"
)

// scriptAlarms implements "alarms", which attaches a handler for the kind alarm. Its command Set sets a timer that is
// due in an hour and sends Ring to bell/b. That kind has no handler.
func scriptAlarms(ts *testscript.TestScript, _ bool, _ []string) {
	type set struct{ Name string }
	serveKind(ts, &client.Entity[int, set, set]{
		Kind: "alarm", Sends: []string{"bell"},
		Decide: func(_ int, c set, about *client.About) (client.Decision[set], error) {
			ring := client.Timer(c.Name, about.Received.Add(time.Hour), "Ring", c).To("bell", "b")
			return client.Decision[set]{Events: []set{c}, Actions: []client.Action{ring}}, nil
		},
		Fold:     func(n int, _ set) int { return n + 1 },
		Commands: client.Commands[set]{"Set": set{}}, Events: client.Events[set]{"AlarmSet": {0: set{}}},
	})
}
