package postgres

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
)

// publishedOutbox starts an outbox source with its own or an existing publication, and returns the start of a statement
// that alters the publication.
func publishedOutbox(t *testing.T, existing bool) (j *fakeLog, sql session, alter string) {
	url, sql := database(t)
	run(t, sql, "create table items(id int primary key, name text); create publication p for table items")
	s := settings{url: url, tables: []tableName{{"public", "items"}}, outbox: true, fromEnd: true}
	if existing {
		s.publication = "p"
	}
	j = newFakeLog(t, s)
	must(t, j.open())
	j.awaitSlot()
	if existing {
		return j, sql, "alter publication p"
	}
	return j, sql, "alter publication " + quoted(j.connector.publications.inserts())
}

func TestOutboxSurvivesPublicationChanges(t *testing.T) {
	for name, existing := range map[string]bool{"own": false, "existing": true} {
		t.Run(name, func(t *testing.T) {
			j, sql, alter := publishedOutbox(t, existing)
			owner := quoted("outbox_owner_" + name)
			run(t, sql, "drop role if exists "+owner+"; create role "+owner)
			for _, statement := range []string{
				alter + " owner to " + owner,
				"reassign owned by " + owner + " to current_user",
				alter + " set (publish = 'insert')",
				alter + " set (publish = 'insert')",
			} {
				run(t, sql, statement)
				must(t, (&watcher{feed: j.feed.(*feed), sql: sql}).compare(t.Context()))
				j.close()
				must(t, j.open())
			}
			run(t, sql, "insert into items values (1, 'one')")
			j.readUntil("I items >1,one")
		})
	}
}

// The gap remains after the publication's options are restored, until an operator accepts it.
func TestOutboxWithoutPublishedInsertsIsAGap(t *testing.T) {
	for name, c := range map[string]struct{ existing, running bool }{
		"own_up": {false, true}, "own_down": {false, false}, "existing_up": {true, true}, "existing_down": {true, false},
	} {
		t.Run(name, func(t *testing.T) {
			j, sql, alter := publishedOutbox(t, c.existing)
			if j.close(); c.running {
				useShortWatchIntervals(j)
			}
			run(t, sql, alter+" set (publish = ''); insert into items values (1, 'lost')")
			if !c.running {
				must(t, j.open())
			}
			_ = j.readUntilError()
			if c.existing {
				run(t, sql, alter+" set (publish = 'insert')")
			}
			for range 2 {
				if err := j.openError(); !errors.As(err, new(*source.GapError)) {
					t.Fatalf("got %v, want a gap", err)
				}
			}
			j.checkpoint["resume"] = resumeAccept
			must(t, j.open())
			run(t, sql, "insert into items values (2, 'two')")
			j.readUntil("I items >2,two")
		})
	}
}
