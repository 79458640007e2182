package integration

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// warningLog returns a logger, and a function that waits until its warnings about missing commands match pattern with
// the given submatches.
func warningLog(t *testing.T, pattern string) (*slog.Logger, func(want string)) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	noError(t, err)
	t.Cleanup(func() { _ = file.Close() })
	return slog.New(slog.NewTextHandler(file, nil)), func(want string) {
		t.Helper()
		eventuallyEqual(t, "the warnings", want, func() string {
			text, err := os.ReadFile(file.Name())
			noError(t, err)
			var found []string
			for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
				found = append(found, match[1]+":"+match[2])
			}
			return strings.Join(found, " ")
		})
	}
}

// A build is warned about the commands that it lacks, but only while a timer or an action that uses them is pending.
// Timers and targets are on different shards. The problem is reported only while no attached build has the command.
func TestMissingCommandWarnings(t *testing.T) {
	testkit.Slow(t, "waits for a periodic search")
	testcluster.Run(t, func(t *testing.T) {
		serverLog, serverWarned := warningLog(t, `lacks commands.* kind=(\w+) commands=(\w+) service=writer-reader build=new`)
		processLog, processWarned := warningLog(t, `entity kind (\w+) lacks commands .* use: (\w+);`)
		n, notes := testcluster.StartNode(t, node.WithLogger(serverLog)), newNoteService()
		db := n.Client()
		shard, err := db.AddShard(t.Context(), 1)
		noError(t, err)
		for topic, number := range map[string]uint32{"reader": 1, "writer": shard.Shard} {
			_, err := db.CreateTopic(t.Context(), topic, client.OnShards(number))
			noError(t, err)
		}
		reported := func(want string) {
			t.Helper()
			eventuallyEqual(t, "the problems", want, func() (got string) {
				problems, err := db.Problems(t.Context())
				noError(t, err)
				for _, p := range problems {
					if p.Code == "commands_missing" {
						got += p.Severity + " " + p.Subject + p.Cause[strings.LastIndex(p.Cause, ":"):]
					}
				}
				return got
			})
		}
		deploy := func(kind string) (stop func()) {
			return attachService(t, n, client.Service{Name: "writer-reader", Build: "new", Logger: processLog, Kinds: []client.Kind{
				&client.Entity[struct{}, any, noteHandled]{
					Kind: kind, Decide: notes.decide, Fold: func(struct{}, noteHandled) struct{} { return struct{}{} },
					Commands: client.Commands[any]{"Post": postNotes{}}, Events: client.Events[noteHandled]{"Handled": {0: noteHandled{}}},
				},
			}})
		}
		warned := func(want string) { t.Helper(); serverWarned(want); processWarned(want) }
		stopPrevious := notes.serve(t, n, "writer", "reader")
		postNote(t, db, "writer/a", postNotes{To: "a", Notes: []string{"delivered"}})
		notes.await(t, "a", "delivered")
		postNote(t, db, "writer/a", postNotes{To: "a", Notes: []string{"t"}, After: 24 * time.Hour})
		stop := deploy("reader")
		warned("reader:Take")
		reported("")
		stopPrevious()
		reported("warning reader: Take")
		stopPrevious = notes.serve(t, n, "writer", "reader")
		reported("")
		stopPrevious()
		<-time.After(15 * time.Minute)
		reported("warning reader: Take")
		noError(t, db.CancelTimer(t.Context(), "writer", "a", "t0"))
		reported("")
		stop()

		notes.serve(t, n, "writer", "reader")
		stop = deploy("reader")
		<-time.After(10 * time.Second)
		stop()
		warned("reader:Take")

		// A later search finds an action that the previous build has sent meanwhile.
		deploy("writer")
		<-time.After(10 * time.Second)
		for key := 'a'; key <= 'z'; key++ { // until the previous build gets the command
			payload, _ := client.PayloadOf(postNotes{To: "b", Notes: []string{poisonNote}})
			if _, err := db.Execute(t.Context(), client.Command{Kind: "writer", Key: string(key), Name: "Post", Payload: payload}); err == nil {
				break
			}
		}
		warned("reader:Take writer:Returned")
	})
}
