package restore_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// deposit is the command of an account. An amount of 0 produces no event.
type deposit struct{ Amount int }

// accounts replies with the new balance.
var accounts = &client.Entity[int, deposit, int]{
	Kind: "account", SnapshotEvery: 1, Commands: client.Commands[deposit]{"Deposit": {}}, Events: client.Events[int]{"Deposited": {0: 0}},
	Fold: func(balance, amount int) int { return balance + amount },
	Decide: func(balance int, d deposit, _ *client.About) (client.Decision[int], error) {
		return client.Decision[int]{Events: slices.DeleteFunc([]int{d.Amount}, func(n int) bool { return n == 0 }), Reply: balance + d.Amount}, nil
	},
}

// serveAccounts attaches the handler of accounts until stop is called.
func (s *server) serveAccounts() (stop func()) {
	return testcluster.Serve(s.w.t, s.Client, client.Service{Name: "bank", Kinds: []client.Kind{accounts}})
}

// wantTransfer moves 1 between two accounts, guarded by a third. want has "repeated" or "new", and each command's
// revision and reply.
func (s *server) wantTransfer(id, from, to, want string) {
	s.w.t.Helper()
	tx := client.Transaction{ID: id}
	for i, key := range []string{from, "guard", to} {
		command, err := accounts.Command(key, deposit{Amount: i - 1})
		s.w.must(err)
		tx.Commands = append(tx.Commands, command)
	}
	result, err := s.Transact(s.w.t.Context(), tx)
	s.w.must(err)
	got := map[bool]string{true: "repeated", false: "new"}[result.Repeated]
	for _, r := range result.Results {
		got += fmt.Sprintf(" %d:%s", r.Revision, r.Reply.Data)
	}
	if got != want {
		s.w.t.Errorf("transaction %s has the result %q, want %q", id, got, want)
	}
}

// TestRestoreOfTransactions restores to a time between two transactions. The earlier ones must be complete and
// remembered, except for the replies that a repeated erasure removes. The later one must have left no trace.
func TestRestoreOfTransactions(t *testing.T) {
	testkit.Slow(t, "restores a backup")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		stop := s.serveAccounts()
		s.wantTransfer("sealed", "a", "b", "new 1:-1 0:0 1:1")
		s.wantTransfer("erased", "x", "y", "new 1:-1 0:0 1:1")
		s.put("filler", "k", 25)
		s.wantTransfer("open", "a", "b", "new 2:-2 0:0 2:2")
		target := markTime()
		s.wantTransfer("lost", "a", "b", "new 3:-3 0:0 3:3")
		s.erase("account", "x")
		stop()
		s.finish()

		s, _ = w.restore(at(target))
		defer s.serveAccounts()()
		s.wantStream("account", "a", []string{"sealed/0/0", "open/0/0"})
		s.wantStream("account", "b", []string{"sealed/2/0", "open/2/0"})
		s.wantStream("account", "x", nil)
		s.wantStream("account", "y", []string{"erased/2/0"})
		s.wantTransfer("sealed", "a", "b", "repeated 1:-1 0: 1:1")
		s.wantTransfer("open", "a", "b", "repeated 2:-2 0: 2:2")
		s.wantTransfer("erased", "x", "y", "repeated 1: 0: 1:")
		s.wantTransfer("lost", "a", "b", "new 3:-3 0:0 3:3")
	})
}
