package journal

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/test/cosjournal"
	"github.com/gesta-db/gesta/test/servers"
)

var (
	shared  = sync.OnceValues(func() (*servers.Postgres, error) { return servers.StartPostgres() })
	started atomic.Bool
	numbers atomic.Int64
)

func TestMain(m *testing.M) {
	code := m.Run()
	if started.Load() {
		if p, err := shared(); err == nil {
			p.Stop()
		}
	}
	os.Exit(code)
}

// database creates a test database and returns a connection and the settings that refer to it.
func database(t testing.TB) (*pgx.Conn, chiefofstate.Journal) {
	t.Helper()
	started.Store(true)
	server, err := shared()
	servers.Require(t, err)
	name := fmt.Sprintf("cos%d", numbers.Add(1))
	first := session(t, server.URL)
	if _, err := first.Exec(t.Context(), "CREATE DATABASE "+name); err != nil {
		t.Fatal(err)
	}
	db := session(t, strings.Replace(server.URL, "/postgres?", "/"+name+"?", 1))
	return db, chiefofstate.Journal{
		Configured: true, Host: db.Config().Host, Port: int(db.Config().Port), Database: name, Schema: "public", User: "postgres", Password: "unasked",
	}
}

func session(t testing.TB, url string) *pgx.Conn {
	t.Helper()
	db, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close(context.Background()) })
	return db
}

// newTestJournal returns an empty journal.
func newTestJournal(t testing.TB) (*cosjournal.Journal, chiefofstate.Journal) {
	t.Helper()
	db, from := database(t)
	j, err := cosjournal.New(t.Context(), db, "public", cosjournal.LatestVersion)
	must(t, err)
	return j, from
}

func openJournal(t testing.TB, from chiefofstate.Journal) *Journal {
	t.Helper()
	j, err := Open(t.Context(), from)
	must(t, err)
	t.Cleanup(j.Close)
	return j
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// errFull is returned by a memoryLog that has reached its limit.
var errFull = errors.New("full")

func noProgress(int64, float64) {}

// memoryLog is an in-memory Log that fails after a given number of events. A negative limit never fails.
type memoryLog struct {
	rows  []*Row
	heads map[string]uint64
	slots int
}

func newMemory(slots int) *memoryLog { return &memoryLog{heads: map[string]uint64{}, slots: slots} }

func (m *memoryLog) Newest(context.Context) (string, uint64, bool, error) {
	if len(m.rows) == 0 {
		return "", 0, true, nil
	}
	r := m.rows[len(m.rows)-1]
	return r.Entity, r.Revision, true, nil
}

func (m *memoryLog) Revision(_ context.Context, entity string) (uint64, error) {
	return m.heads[entity], nil
}

func (m *memoryLog) Append(_ context.Context, rows []*Row) func() error {
	for _, r := range rows {
		newest, known := m.heads[r.Entity]
		switch {
		case m.slots == 0:
			return func() error { return errFull }
		case r.First == known, known && r.Revision != newest+1:
			return func() error { return fmt.Errorf("%q: %d follows %d", r.Entity, r.Revision, newest) }
		}
		m.slots--
		m.heads[r.Entity] = r.Revision
		m.rows = append(m.rows, r)
	}
	return func() error { return nil }
}

func (m *memoryLog) Entities(context.Context) iter.Seq2[Entity, error] {
	return func(yield func(Entity, error) bool) {
		for _, id := range slices.Sorted(maps.Keys(m.heads)) {
			if !yield(Entity{id, m.heads[id]}, nil) {
				return
			}
		}
	}
}

func (m *memoryLog) Events(context.Context) (int64, error) { return int64(len(m.rows)), nil }

func (m *memoryLog) State(_ context.Context, entity string, revision uint64) (*cospb.StateWrapper, error) {
	for _, r := range m.rows {
		if r.Entity == entity && r.Revision == revision {
			return &cospb.StateWrapper{State: r.ResultingState, Meta: r.Meta}, nil
		}
	}
	return nil, fmt.Errorf("no revision %s of %q", strconv.FormatUint(revision, 10), entity)
}

// closingPort returns a port that closes every connection immediately.
func closingPort(t *testing.T) int {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.Close()
		}
	}()
	return l.Addr().(*net.TCPAddr).Port
}
