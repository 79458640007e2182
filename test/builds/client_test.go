package builds

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/client/sqldriver"
	"github.com/gesta-db/gesta/gestatest"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
	"github.com/gesta-db/gesta/views"
)

var annsValue = client.Query{SQL: "select value from users where key = 'ann'"}

func setEmail(t *testing.T, db *client.Client, key, email string) {
	t.Helper()
	if _, err := usersV1.Send(t.Context(), db, key, userV1{Email: email}, ""); err != nil {
		t.Errorf("setting the address of %s: %v", key, err)
	}
}

func expectRow(t *testing.T, result *client.QueryResult, err error, want ...any) {
	t.Helper()
	if err != nil || len(result.Rows) != 1 || !slices.Equal(result.Rows[0], want) {
		t.Errorf("got %#v and the error %v, want the row %#v", result, err, want)
	}
}

func expectQuery(t *testing.T, db *client.Client, q client.Query, want ...any) {
	t.Helper()
	result, err := db.Query(t.Context(), q)
	expectRow(t, result, err, want...)
}

func expectFailure(t *testing.T, err error, code client.Code, text string) {
	t.Helper()
	if client.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want %s with %q", err, code, text)
	}
}

func awaitHandlers(t *testing.T, db *client.Client, want int) {
	t.Helper()
	testkit.Eventually(t, fmt.Sprintf("%d handlers are attached", want), func() bool {
		kinds, _, err := db.Kinds(t.Context(), "")
		count := 0
		for _, k := range kinds {
			count += len(k.Handlers)
		}
		return err == nil && count == want
	})
}

// underLoad checks that the first build reads its writes while an action runs.
func underLoad(t *testing.T, db *client.Client, action func()) {
	var load sync.WaitGroup
	defer load.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	load.Go(func() {
		ticks := time.Tick(100 * time.Millisecond)
		for i := 0; ctx.Err() == nil && !t.Failed(); i++ {
			key, email := fmt.Sprint("load", i%8), fmt.Sprint(i)
			setEmail(t, db, key, email)
			expectQuery(t, db, client.Query{SQL: "select value from users where key = ?", Params: []any{key}}, email)
			<-ticks
		}
	})
	action()
}

func TestClientQueriesItsOwnTables(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		const view = `{kind: view, name: users, topic: user, with_state: true, history: true,
			columns: [value: state.nick, credit, joined]}`
		old := newProgram(t, n.Addr(), usersV1, emailView).start(t)
		next := newProgram(t, n.Addr(), usersV2, view)
		clients := []*client.Client{next.start(t), next.asWebTier().start(t)}
		awaitHandlers(t, old, 2)
		ann := userV1{"a", "0.15", time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)}
		write, err := usersV1.Send(t.Context(), old, "ann", ann, "")
		must(t, err)
		expectQuery(t, old, annsValue, "a")
		for _, db := range clients {
			expectQuery(t, db, annsValue, "nick:a")
			expectQuery(t, db, annsValue, "nick:a") // a repeated statement is a batched lookup
			expectQuery(t, db, client.Query{SQL: annsValue.SQL, At: "pos:" + write.Position}, "nick:a")
			typed := client.Query{SQL: "select credit * 3, joined, credit > 0 from users"}
			expectQuery(t, db, typed, client.Decimal("0.45"), ann.Joined, true)
			onlyFirst := func(result *client.QueryResult, err error) bool {
				expectRow(t, result, err, "nick:a")
				return false
			}
			db.QueryBatches(t.Context(), annsValue)(onlyFirst)
			db.Watch(t.Context(), annsValue)(onlyFirst)
			tables, err := db.Tables(t.Context())
			if !slices.ContainsFunc(tables, func(table client.Table) bool { return table.Name == "users" && table.History }) {
				t.Errorf("got the tables %v and the error %v, want users with history", tables, err)
			}
			_, _, err = db.Views(t.Context(), "users")
			must(t, err)

			adapter := sql.OpenDB(sqldriver.Connector{Client: db})
			var value string
			must(t, adapter.QueryRow(annsValue.SQL).Scan(&value))
			expectMessage(t, []string{value}, "nick:a")
			err = adapter.QueryRow("select key from users where joined > 5").Scan(&value)
			if e, ok := errors.AsType[*client.Error](err); !ok || e.Details["warning"] != "mismatched_comparison" {
				t.Errorf("got %v, want the detail warning=mismatched_comparison", err)
			}
			must(t, adapter.Close())
		}
	})
}

func TestClientIsStrictOnlyIfStarted(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		var log strings.Builder
		p := newProgram(t, n.Addr(), usersV1, "{kind: view, name: users, topic: user, columns: [joined]}")
		options := p.options
		options.Logger = slog.New(slog.NewTextHandler(&log, nil))
		plain := testcluster.NewClient(t, options)
		stop, err := plain.StartServing(t.Context(), client.Service{Name: "club", Kinds: p.service.Kinds, Logger: quiet})
		must(t, err)
		setEmail(t, plain, "ann", "a")
		stop()

		db := p.start(t)
		mistake := client.Query{SQL: "select count(*) >= 0 from users where joined > 5"}
		_, err = db.Query(t.Context(), mistake)
		expectFailure(t, err, client.CodeInvalid, "timestamp")
		_, err = usersV1.Send(t.Context(), db, "ann", userV1{Email: "\xff"}, "")
		expectFailure(t, err, client.CodeInvalid, "email")
		unknown := client.Payload{Data: []byte(`{"phone":"1"}`)}
		_, err = plain.Execute(t.Context(), client.Command{Kind: "user", Key: "ann", Name: "Change", Payload: unknown})
		expectFailure(t, err, client.CodeUnavailable, "phone")

		expectQuery(t, plain, mistake, int64(1))
		expectQuery(t, plain, mistake, int64(1))
		must(t, plain.Close())
		if strings.Count(log.String(), "code=mismatched_comparison") != 1 {
			t.Errorf("got the log %q, want the warning once", log.String())
		}
	})
}

func TestClientRefusedAtEachStep(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		db := newProgram(t, n.Addr(), usersV1, emailView).start(t)
		setEmail(t, db, "ann", "a")
		refuse := func(p program, text string) {
			t.Helper()
			_, err := p.tryStart(t.Context(), t)
			expectFailure(t, err, client.CodeInvalid, text)
			awaitHandlers(t, db, 1)
		}
		twice := newProgram(t, n.Addr(), usersV2, nickView)
		unattachable := twice
		twice.service.Kinds = []client.Kind{usersV2, usersV2}
		unattachable.service.Process = strings.Repeat("x", 1<<16)
		underLoad(t, db, func() {
			expectNoChange(t, n, func() {
				refuse(newProgram(t, n.Addr(), nil), "Kinds[0]")
				refuse(twice, "user")
				refuse(newProgram(t, n.Addr(), usersOf(1, withNick)), "state version to 2")
				refuse(newProgram(t, n.Addr(), usersV1, nickView), "nick")
			})
			refuse(unattachable, "process")
			refuse(newProgram(t, n.Addr(), usersV2, nickView).asWebTier(), "stalled")
		})
	})
}

// A build loses its connections at each of its writes in turn, until one starts before that write.
func TestClientInterruptedAtEachStep(t *testing.T) {
	for name, isKilled := range map[string]bool{"killed": true, "disconnected": false} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *testcluster.Node) {
				running := newProgram(t, n.Addr(), usersV1, emailView).start(t)
				setEmail(t, running, "ann", "a")
				underLoad(t, running, func() {
					for step := uint32(1); interruptStart(t, n, step, isKilled); step++ {
						awaitHandlers(t, running, 1)
					}
				})
			})
		})
	}
}

// interruptStart starts a build with a new state version, and reports whether it was interrupted.
func interruptStart(t *testing.T, n *testcluster.Node, step uint32, isKilled bool) bool {
	ctx, kill := context.WithCancel(testcluster.Context(t))
	defer kill()
	network := &fragileNetwork{t: t}
	network.writesLeft.Store(int64(step))
	if isKilled {
		network.kill = kill
	}
	p := newProgram(t, n.Addr(), usersOf(1+step, withNick), nickView)
	fragile := p
	fragile.options.Dial = network.dial
	db, err := fragile.tryStart(ctx, t)
	wasInterrupted := network.isBroken()
	if isKilled {
		if err == nil {
			must(t, db.Close())
		}
		db, err = p.tryStart(t.Context(), t)
	}
	must(t, err)
	expectQuery(t, db, annsValue, "nick:a")
	must(t, db.Close())
	return wasInterrupted
}

func TestClientStartsRace(t *testing.T) {
	onCluster(t, func(t *testing.T, c *testcluster.Cluster) {
		running := newProgram(t, c.Node("n1").Addr(), usersV1, emailView).start(t)
		setEmail(t, running, "ann", "a")
		conflicting := usersOf(2, func(u userV1) map[string]string { return map[string]string{"nick": "nick:" + u.Email} })
		codes := make([]client.Code, 4)
		underLoad(t, running, func() {
			var starts sync.WaitGroup
			for i, kind := range []client.Kind{usersV2, usersV2, conflicting, conflicting} {
				starts.Go(func() {
					db, err := newProgram(t, c.Running()[i%3].Addr(), kind, nickView).tryStart(t.Context(), t)
					codes[i] = client.CodeOf(err)
					if err == nil {
						expectQuery(t, db, annsValue, "nick:a")
					}
				})
			}
			starts.Wait()
		})
		if codes[0] != codes[1] || codes[2] != codes[3] || codes[0]+codes[2] != client.CodeInvalid {
			t.Errorf("got the error codes %q, want both replicas of exactly one build to be refused", codes)
		}
	})
}

func TestClientResumesOnAnotherNode(t *testing.T) {
	onCluster(t, func(t *testing.T, c *testcluster.Cluster) {
		db := newProgram(t, c.Node("n1").Addr(), usersV1, emailView, exactEmail).start(t)
		setEmail(t, db, "ann", "a")
		admin := c.Client("n2")
		must(t, admin.DeleteResource(t.Context(), "unique", "email"))
		c.Settle()
		c.Crash("n1")
		c.Settle()
		tables, _, err := admin.Resources(t.Context(), "view")
		must(t, err)
		must(t, admin.DeleteResource(t.Context(), "view", tables[0].Name, client.Force()))
		c.Await("the table exists again", func() bool {
			_, err := admin.Resource(t.Context(), "view", tables[0].Name)
			return err == nil
		})
		expectQuery(t, db, annsValue, "a")
		setEmail(t, db, "bob", "a") // only the table was created again
	})
}

func TestClientReportsWhyItCannotStart(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testkit.Addr(t)
		_, err := newProgram(t, addr, usersV1).tryStart(t.Context(), t)
		expectFailure(t, err, client.CodeUnavailable, addr)

		testcluster.ServeGRPC(t, addr, func(*grpc.Server) {})
		_, err = newProgram(t, addr, usersV1).tryStart(t.Context(), t)
		expectFailure(t, err, client.CodeUnsupported, "upgrade")

		n := testcluster.StartNode(t, nodeOptions...)
		setEmail(t, newProgram(t, n.Addr(), usersV1).start(t), "ann", "a")
		var log strings.Builder
		web := newProgram(t, n.Addr(), usersV2, nickView).asWebTier()
		web.options.Logger = slog.New(slog.NewTextHandler(&log, nil))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err = web.tryStart(ctx, t)
		expectFailure(t, err, client.CodeUnavailable, "waiting for view users")
		expectMessage(t, []string{log.String()}, "waiting for view users")
	})
}

func TestClientDoesNotReturnInARehearsal(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		server := conformance.NewServer(testkit.Listen(t, testkit.Addr(t)))
		defer server.Close()
		t.Setenv("GESTA_ADDR", server.Addr())
		t.Setenv("GESTA_REHEARSAL", "1")
		p := newProgram(t, "", usersV1)
		p.options.Addrs = nil
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		end := time.AfterFunc(2*testkit.Timeout, server.Close)
		_, err := p.tryStart(ctx, t)
		if end.Stop() || err == nil {
			t.Errorf("got %v, want Start to fail only after the rehearsal has ended", err)
		}
	})
}

func TestClientOfAnEmbeddedNode(t *testing.T) {
	n := gestatest.Open(t, views.Enable)
	start := func(kind client.Kind, view string) (*client.Client, error) {
		service := client.Service{Name: "club", Kinds: []client.Kind{kind}}
		return n.Start(testcluster.Context(t), service, client.WithResources(view))
	}
	old, err := start(usersV1, emailView)
	must(t, err)
	setEmail(t, old, "ann", "a")
	_, err = start(usersOf(1, withNick), nickView)
	expectFailure(t, err, client.CodeInvalid, "state version to 2")
	next, err := start(usersV2, nickView)
	must(t, err)
	expectQuery(t, old, annsValue, "a")
	must(t, old.Close())
	awaitHandlers(t, n.Client(), 1)
	expectQuery(t, next, annsValue, "nick:a")

	must(t, n.Close(t.Context()))
	_, err = next.Query(t.Context(), annsValue)
	expectFailure(t, err, client.CodeUnavailable, "closed")
	_, err = start(usersV2, nickView)
	expectFailure(t, err, client.CodeUnavailable, "closed")
}
