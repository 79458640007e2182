package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

type amount struct{ Cents int }

func accountKind() *client.Entity[amount, amount, amount] {
	return &client.Entity[amount, amount, amount]{
		Kind: "account",
		Decide: func(_, c amount, _ *client.About) (client.Decision[amount], error) {
			return client.Decision[amount]{Events: []amount{c}}, nil
		},
		Fold:     func(s, e amount) amount { return amount{s.Cents + e.Cents} },
		Commands: client.Commands[amount]{"Deposit": amount{}},
		Events:   client.Events[amount]{"Deposited": {0: amount{}}},
	}
}

// depositOnce executes one command, and leaves no handler attached.
func depositOnce(t *testing.T, db *client.Client, kind *client.Entity[amount, amount, amount]) {
	t.Helper()
	detach := testcluster.Serve(t, db, client.Service{Name: "bank", Kinds: []client.Kind{kind}})
	defer detach()
	if _, err := kind.Send(t.Context(), db, "ann", amount{300}, ""); err != nil {
		t.Fatal(err)
	}
}

// applyAccountPolicy applies a retention policy, and returns the notes.
func applyAccountPolicy(t *testing.T, db *client.Client, keep string, opts ...client.ApplyOption) string {
	t.Helper()
	text := "{kind: topic, name: account, keep: {" + keep + "}}"
	effects, _, err := db.Apply(t.Context(), []client.Declarations{{Text: []byte(text)}}, opts...)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(effects[0].Notes, "\n")
}

func entitiesExpire(t *testing.T, db *client.Client) bool {
	t.Helper()
	problems, err := db.Problems(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(problems, func(p client.Problem) bool {
		return p.Code == string(health.EntitiesExpiring) && p.Subject == "account"
	})
}

func TestEntityExpiryIsAProblemUntilAcknowledged(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		depositOnce(t, n.Client(), accountKind())
		n.Crash()
		n.Start()
		db := n.Client()
		for _, step := range []struct {
			keep string
			want bool
		}{
			{"age: 1d", true},
			{"age: 1d", true},
			{"age: 1d, expire_entities: true", false},
			{"bytes: 2MiB", true},
			{"state: account/1", false},
			{"state: account/1, events: 10", true},
		} {
			for _, opts := range [][]client.ApplyOption{{client.DryRun()}, nil} {
				notes := applyAccountPolicy(t, db, step.keep, opts...)
				if strings.Contains(notes, resource.EntityExpiryWarning) != step.want {
					t.Errorf("%s: want a warning: %t, got %q", step.keep, step.want, notes)
				}
			}
			if got := entitiesExpire(t, db); got != step.want {
				t.Errorf("%s: is a problem: %t, want %t", step.keep, got, step.want)
			}
		}
	})
}

func TestEntitiesThatFollowThePolicyAreAProblem(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		c.Start()
		db := c.Client()
		if notes := applyAccountPolicy(t, db, "age: 1d"); strings.Contains(notes, "entit") || entitiesExpire(t, db) {
			t.Fatalf("an empty topic has entities: %q", notes)
		}
		depositOnce(t, db, accountKind())
		c.Await("the problem is listed", func() bool { return entitiesExpire(t, db) })
		c.Crash()
		c.Start()
		db = c.Client()
		c.Await("the problem is listed without a handler", func() bool { return entitiesExpire(t, db) })
	})
}

// Any producer can set a causation ID, so only a handler turns the warning into a problem.
func TestCustomEventIDsAreInconclusive(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		db := n.Client()
		kind := accountKind()
		kind.Envelope = func(_ amount, _ *client.About, e *client.Event) { e.ID = "deposit/1" }
		depositOnce(t, db, kind)
		n.Settle()
		if notes := applyAccountPolicy(t, db, "age: 1d"); !strings.Contains(notes, resource.EntityExpiryWarning) {
			t.Errorf("no warning in %q", notes)
		}
		<-time.After(5 * time.Second) // several samples, in virtual time
		if entitiesExpire(t, db) {
			t.Error("a causation ID alone caused a problem")
		}
		detach := testcluster.Serve(t, db, client.Service{Name: "bank", Kinds: []client.Kind{kind}})
		defer detach()
		n.Await("the problem is listed", func() bool { return entitiesExpire(t, db) })
	})
}

func TestRetentionAndDeletionNameTimers(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		db := testcluster.StartNode(t).Client()
		kind := accountKind()
		kind.Sends = []string{"account"}
		depositOnce(t, db, kind)
		if notes := applyAccountPolicy(t, db, "age: 1d"); !strings.Contains(notes, "timers account") {
			t.Errorf("no timers in %q", notes)
		}
		plan, err := db.DeleteTopicWithEvents(t.Context(), "account", true)
		if err != nil || !slices.Equal(plan.UsedBy, []string{"entity account", "timers account"}) {
			t.Errorf("used by %q: %v", plan.UsedBy, err)
		}
	})
}

func TestEntityExpiryNeedsConfirmationOnATerminal(t *testing.T) {
	testkit.Slow(t, "runs a node in real time")
	t.Parallel()
	n := testcluster.StartNode(t)
	db := n.Client()
	depositOnce(t, db, accountKind())
	file := filepath.Join(t.TempDir(), "account.yaml")
	if err := os.WriteFile(file, []byte("{kind: topic, name: account, keep: {age: 1d}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"apply", file}, {"rollback", "topic", "account"}} {
		for _, c := range []struct {
			flags, answer        string
			piped, asks, applies bool
		}{
			{asks: true},
			{answer: "\n", asks: true},
			{answer: "no\n", asks: true},
			{answer: "Y\n", asks: true, applies: true},
			{piped: true, applies: true},
			{flags: "--yes", applies: true},
			{flags: "-o json", applies: true},
			{flags: "--dry-run"},
		} {
			applyAccountPolicy(t, db, "age: 1d") // the version that a rollback restores
			applyAccountPolicy(t, db, "state: account/1")
			var out bytes.Buffer
			env := command.Env{
				In: strings.NewReader(c.answer), Out: &out, Err: &out, Width: 80,
				InTerminal: !c.piped, OutTerminal: true, ErrTerminal: true,
			}
			line := slices.Concat(args, strings.Fields(c.flags), []string{"--addr", n.Addr()})
			failed := Run(t.Context(), line, Environment{Env: env}) != 0
			asked := strings.Contains(out.String(), "[y/N]")
			if asked != c.asks || entitiesExpire(t, db) != c.applies || failed != (c.asks && !c.applies) {
				t.Errorf("%s %+v: failed: %t\n%s", args[0], c, failed, &out)
			}
		}
	}
}
