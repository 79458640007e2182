package view_test

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/apply/viewuse"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// startView applies and holds a build's definition of the view sums, and returns its stored name.
func (m *member) startView(fields string) (string, *viewuse.Hold) {
	file := "{kind: view, name: sums, topic: account, with_state: true, " + fields + "}"
	all, err := resource.Read(resource.File{Text: []byte(file)})
	m.c.must(err)
	d, err := all[0].AsStartedView()
	m.c.must(err)
	hold := m.Internals().ViewUse.Hold("accounts", []string{d.Name})
	m.c.apply(strings.Replace(file, "sums", d.Name, 1))
	m.c.must(hold.Ready(m.c.t.Context(), func(string) bool { return true }))
	m.c.awaitReady()
	return d.Name, hold
}

func TestUnusedViewObstructsNothing(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		wantSums := func(stored string, sums ...string) {
			t.Helper()
			if warnings := n.want(stored, `select sum from "`+stored+`" order by key`, sums...); warnings != nil {
				t.Errorf("view %s has the warnings %q, want none", stored, warnings)
			}
		}
		const oldFields = "state_version: 1, history: true, columns: {sum: state.sum, notes: state.notes}"
		stop := c.serve(accounts(1, 1, 1))
		c.deposit("ann", 1, "")
		c.deposit("bob", 2, "confidential")
		old, hold := n.startView(oldFields)
		c.serve(accounts(1, 2, 10))
		next, _ := n.startView("state_version: 2, columns: {sum: state.sum}")
		wantSums(old, "1", "2")
		wantSums(next, "10", "20")

		stop()
		hold.Release()
		c.deposit("ann", 2, "")
		wait(90 * time.Second)
		wantSums(next, "30", "20")
		if problems := n.Internals().Health.Problems(); len(problems) > 0 || !n.store.Stalled(old) {
			t.Errorf("got %+v, want a stalled view without problems", problems)
		}
		if n.filesContain("confidential") == nil {
			t.Fatal("the unused table lacks the data to erase")
		}
		c.must(c.eraseNow("account", "bob"))
		c.Await("the erasure is complete", func() bool { return c.erasureState("account", "bob") == "erased" })
		if n.filesContain("confidential") != nil {
			t.Error("the unused table still has the erased data")
		}

		n.Stop()
		n.Start()
		if stored := (tables.Scope{Catalog: n.store.CurrentCatalog()}).Stored("sums"); stored != next {
			t.Errorf("after a restart, other clients read %s, want %s", stored, next)
		}
		c.serve(accounts(1, 1, 1))
		n.startView(oldFields)
		wantSums(old, "3")

		n.stateDelay.Store(int64(5 * time.Second))
		c.deposit("eve", 1, "")
		isReady := func() bool {
			all := n.store.Progress(t.Context(), []string{old, next})
			return all[0].State == "ready" && all[1].State == "ready"
		}
		if isReady() {
			t.Error("the views are reported as ready while one lags")
		}
		c.Await("the views have caught up", isReady)
	})
}
