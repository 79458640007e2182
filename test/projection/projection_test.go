package projection

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	_ "modernc.org/sqlite" // provides an in-memory database

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// readModel is a database that stores the applied events and the position.
type readModel struct {
	*sql.DB
	t *testing.T
}

func newReadModel(t *testing.T) readModel {
	t.Helper()
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	db.SetMaxOpenConns(1) // each connection would get a separate in-memory database
	l := readModel{db, t}
	l.exec(`create table progress (name text, position text)`)
	l.exec(`create table applied (at integer)`) // not unique, so that duplicates are visible
	l.exec(`insert into progress values ('model', ''), ('other', '')`)
	l.exec(`create trigger lost before update on progress when new.position = ''
		begin select raise(abort, 'the position is lost'); end`)
	return l
}

func (l readModel) exec(statement string, args ...any) {
	l.t.Helper()
	if _, err := l.Exec(statement, args...); err != nil {
		l.t.Fatal(err)
	}
}

func (l readModel) projection() client.Projection {
	return client.Projection{
		DB:       l.DB,
		Position: `select position from progress where name = 'model'`,
		Advance:  `update progress set position = ? where name = 'model' and position = ?`,
		Apply: func(ctx context.Context, tx *sql.Tx, events []*client.Recorded) error {
			for _, e := range events {
				if _, err := tx.ExecContext(ctx, `insert into applied values (?)`, e.Revision); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// expect fails unless revisions 1 to n are applied, once each and in order.
func (l readModel) expect(n uint64) {
	l.t.Helper()
	rows, err := l.Query(`select at from applied order by rowid`)
	if err != nil {
		l.t.Fatal(err)
	}
	defer rows.Close()
	var got []uint64
	for rows.Next() {
		var at uint64
		if err := rows.Scan(&at); err != nil {
			l.t.Fatal(err)
		}
		got = append(got, at)
	}
	if err := rows.Err(); err != nil {
		l.t.Fatal(err)
	}
	var want []uint64
	for revision := range n {
		want = append(want, revision+1)
	}
	if !slices.Equal(got, want) {
		l.t.Fatalf("applied %v, want revisions 1 to %d", got, n)
	}
}

// A projection that loses its server resumes after the last event that it applied.
func TestProjectSurvivesServerRestarts(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f, l := newServer(t), newReadModel(t)
		f.fill(7)
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error, 1)
		c := f.Client()
		go func() {
			done <- c.Project(ctx, client.TopicScope("t"), l.projection(), client.ReadOptions{Follow: true})
		}()
		for n := 7; n <= 21; n += 7 {
			if n > 7 {
				f.Crash()
				f.Start()
				f.fill(7)
			}
			testkit.Eventually(t, "the new events are applied", func() bool {
				var applied int
				return l.QueryRow(`select count(*) from applied`).Scan(&applied) == nil && applied >= n
			})
		}
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
		l.expect(21)
	})
}

// A projection that is started again resumes at its stored position.
func TestProjectResumesFromPosition(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f, l := newServer(t), newReadModel(t)
		c := f.Client()
		for n := uint64(30); n <= 90; n += 30 {
			f.fill(30)
			if err := c.Project(t.Context(), client.TopicScope("t"), l.projection(), client.ReadOptions{}); err != nil {
				t.Fatal(err)
			}
			l.expect(n)
		}
		if err := c.Project(t.Context(), client.TopicScope("t"), l.projection(), client.ReadOptions{}); err != nil {
			t.Error("with nothing new:", err)
		}
		l.expect(90)
	})
}

// Each event is applied without waiting for the next one, also long after the read has caught up.
func TestProjectDoesNotWaitForMoreEvents(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f, l := newServer(t), newReadModel(t)
		c := f.Client()
		f.fill(3)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		live, applied, ended := make(chan int, 1), make(chan uint64, 8), make(chan error, 1)
		p := l.projection()
		apply := p.Apply
		p.Apply = func(ctx context.Context, tx *sql.Tx, events []*client.Recorded) error {
			for _, e := range events {
				applied <- e.Revision
			}
			return apply(ctx, tx, events)
		}
		go func() {
			ended <- c.Project(ctx, client.TopicScope("t"), p, client.ReadOptions{Follow: true, OnLive: func() {
				var n int
				if err := l.QueryRow(`select count(*) from applied`).Scan(&n); err != nil {
					t.Error(err)
				}
				live <- n
			}})
		}()
		if n := <-live; n != 3 {
			t.Errorf("it has caught up with %d of 3 events applied", n)
		}
		for want := uint64(1); want <= 6; want++ {
			if want > 3 {
				f.fill(1)
			}
			if at := <-applied; at != want {
				t.Fatalf("offset %d is applied, want %d", at, want)
			}
		}
		stop()
		if err := <-ended; err != nil {
			t.Errorf("after cancellation: %v", err)
		}
		// The last batch may have been rolled back.
		if err := c.Project(t.Context(), client.TopicScope("t"), l.projection(), client.ReadOptions{}); err != nil {
			t.Error(err)
		}
		l.expect(6)
	})
}

// A projection that starts at the end stores its starting position before it has applied any event.
func TestProjectFromEndStoresPosition(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f, l := newServer(t), newReadModel(t)
		c := f.Client()
		f.fill(2)
		ctx, stop := context.WithCancel(t.Context())
		o := client.ReadOptions{From: "end", Follow: true, OnLive: stop}
		if err := c.Project(ctx, client.TopicScope("t"), l.projection(), o); err != nil {
			t.Fatal(err)
		}
		f.fill(1)
		if err := c.Project(t.Context(), client.TopicScope("t"), l.projection(), client.ReadOptions{From: "end"}); err != nil {
			t.Fatal(err)
		}
		var at uint64
		if err := l.QueryRow(`select at from applied`).Scan(&at); err != nil || at != 3 {
			t.Errorf("offset %d, %v", at, err)
		}
	})
}

func TestProjectAppliesBatchAtomically(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f, l := newServer(t), newReadModel(t)
		c := f.Client()
		f.fill(9)
		p, broken := l.projection(), errors.New("no such customer")
		apply := p.Apply
		p.Apply = func(ctx context.Context, tx *sql.Tx, events []*client.Recorded) error {
			if err := apply(ctx, tx, events); err != nil {
				return err
			}
			if events[len(events)-1].Offset >= 5 {
				return broken
			}
			return nil
		}
		if err := c.Project(t.Context(), client.TopicScope("t"), p, client.ReadOptions{Follow: true}); err != broken {
			t.Errorf("got %v", err)
		}
		var n int
		if err := l.QueryRow(`select count(*) from applied where at >= 5`).Scan(&n); err != nil || n > 0 {
			t.Errorf("%d events of the batch that failed are applied, %v", n, err)
		}
		if err := c.Project(t.Context(), client.TopicScope("t"), l.projection(), client.ReadOptions{}); err != nil {
			t.Fatal(err)
		}
		l.expect(9)
	})
}

// When several processes maintain one read model, only one of them applies each batch.
func TestProjectInSeveralProcesses(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f, l := newServer(t), newReadModel(t)
		clients := []*client.Client{f.Client(), f.Client(), f.Client()}
		for range 20 {
			f.fill(2)
			ended := make(chan error, len(clients))
			for _, c := range clients {
				go func() { ended <- c.Project(t.Context(), client.TopicScope("t"), l.projection(), client.ReadOptions{}) }()
			}
			for range clients {
				if err := <-ended; err != nil {
					t.Error(err)
				}
			}
		}
		l.expect(40)
	})
}

func TestProjectRejectsBadInput(t *testing.T) {
	type set struct {
		readModel
		client.Projection
		client.ReadOptions
	}
	store := func(position string) func(*set) {
		return func(s *set) { s.exec(`update progress set position = ` + position) }
	}
	for name, c := range map[string]struct {
		spoil func(*set)
		want  string
	}{
		"no database":            {func(s *set) { s.Projection.DB = nil }, "Projection.DB is required"},
		"no query":               {func(s *set) { s.Position = "" }, "Projection.Position is required"},
		"no statement":           {func(s *set) { s.Advance = "" }, "Projection.Advance is required"},
		"no function":            {func(s *set) { s.Apply = nil }, "Projection.Apply is required"},
		"backwards":              {func(s *set) { s.Backwards = true }, "Backwards is not supported"},
		"a limit":                {func(s *set) { s.Limit = 5 }, "Limit is not supported"},
		"no position":            {func(s *set) { s.exec(`delete from progress`) }, "returned no row or NULL"},
		"null":                   {store("null"), "returned no row or NULL"},
		"no such table":          {func(s *set) { s.exec(`drop table progress`) }, "no such table"},
		"a position cut short":   {store("'AQE'"), "To rebuild the read model"},
		"parameters exchanged":   {func(s *set) { s.Advance = advanceSQL }, "changed no rows"},
		"the position of others": {func(s *set) { s.Advance = advanceUnnumberedSQL }, "changed 2 rows"},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				f := newServer(t)
				f.fill(3)
				l := newReadModel(t)
				s := set{l, l.projection(), client.ReadOptions{Follow: true}}
				c.spoil(&s)
				err := f.Client().Project(t.Context(), client.TopicScope("t"), s.Projection, s.ReadOptions)
				var e *client.Error
				if !errors.As(err, &e) || !strings.Contains(e.Message, c.want) {
					t.Errorf("got %v, want %q", err, c.want)
				}
				l.expect(0)
			})
		})
	}
}

const (
	advanceSQL           = `update progress set position = ?2 where name = 'model' and position = ?1`
	advanceUnnumberedSQL = `update progress set position = ? where position = ?`
)

// A partitioned topic is applied completely, with each stream in order, across any number of restarts.
func TestProjectOverSeveralShards(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := newServer(t).Client()
		for range 2 {
			if _, err := c.AddShard(t.Context(), 1); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := c.CreateTopic(t.Context(), "orders", client.Partitioned(3)); err != nil {
			t.Fatal(err)
		}
		const keys, each = 10, 6
		for i := range keys * each {
			a := client.Append{Topic: "orders", Key: fmt.Sprint("k", i%keys), Events: []client.Event{{Type: "T"}}}
			if _, err := c.Append(t.Context(), a); err != nil {
				t.Fatal(err)
			}
		}
		l, seen := newReadModel(t), map[string]uint64{}
		p, stopped := l.projection(), errors.New("stopped")
		for stops := 0; ; stops++ {
			n := 0
			p.Apply = func(_ context.Context, _ *sql.Tx, events []*client.Recorded) error {
				if n++; n > 1 && stops < 5 {
					return stopped
				}
				for _, e := range events {
					if seen[e.Key]++; e.Revision != seen[e.Key] {
						t.Errorf("%s: revision %d, want %d", e.Key, e.Revision, seen[e.Key])
					}
				}
				return nil
			}
			if err := c.Project(t.Context(), client.TopicScope("orders"), p, client.ReadOptions{}); err == nil {
				break
			} else if err != stopped {
				t.Fatal(err)
			}
		}
		for key, n := range seen {
			if n != each {
				t.Errorf("%s has %d events, want %d", key, n, each)
			}
		}
		if len(seen) != keys {
			t.Errorf("%d keys, want %d", len(seen), keys)
		}

		// The read model was built from another log, so resuming here would mix the two.
		other := position.List{{Shard: 1, History: 7, Offset: 1}, {Shard: 2, History: 7, Offset: 1}, {Shard: 3, History: 7, Offset: 1}}
		l.exec(`update progress set position = ? where name = 'model'`, other.String())
		err := c.Project(t.Context(), client.TopicScope("orders"), p, client.ReadOptions{Follow: true})
		if client.CodeOf(err) != client.CodeInvalid || !strings.Contains(err.Error(), "another cluster") || !strings.Contains(err.Error(), "To rebuild") {
			t.Errorf("a position of another log: %v", err)
		}
	})
}
