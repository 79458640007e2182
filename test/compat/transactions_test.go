package compat

import (
	"context"
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
)

// TestTransactionsDuringUpgrade upgrades three nodes one after another. Through every node, a transaction is
// unsupported until the last one is upgraded, and an unmet guard never lets its commit pass.
func TestTransactionsDuringUpgrade(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, func(r release) bool { return r.hasActions() && !r.hasViews() }, func(t *testing.T, r release) {
		program := newProgram(t, fastRetentionName, r.binary(t))
		ctx, cancel := context.WithTimeout(t.Context(), 6*testTimeout)
		defer cancel()
		f, err := localcluster.New(localcluster.Options{Program: string(program), Dir: t.TempDir(), Nodes: 3, GRPC: "127.0.0.1:0", HTTP: "127.0.0.1:0", Peer: "127.0.0.1:0"})
		must(t, err)
		t.Cleanup(func() { f.Close(context.Background()) })
		must(t, f.StartAll(ctx))
		w := &workload{c: dial(t, f.Addrs()...)}
		serveTally(t, w.c)
		program.switchTo(t, testBinary(t))
		for upgraded := 0; ; upgraded++ {
			all := upgraded == len(f.Nodes())
			for _, n := range f.Nodes() {
				tryTransaction(t, ctx, dialOnly(t, n), fmt.Sprint(upgraded, "-", n.ID), all)
			}
			if all {
				return
			}
			n := f.Nodes()[upgraded]
			must(t, f.Stop(n))
			must(t, f.Start(n))
			must(t, f.WaitReady(ctx, n))
			must(t, f.WaitStable(ctx))
			until(t, ctx, n.ID+" has registered its new version", func() bool { return w.upgraded(t, ctx) == upgraded+1 })
		}
	})
}

// tryTransaction sends a transaction and a commit with an unmet guard, and checks what they wrote.
func tryTransaction(t *testing.T, ctx context.Context, c *client.Client, name string, supported bool) {
	t.Helper()
	keys := []string{name + "-a", name + "-b"}
	transaction := client.Transaction{ID: name}
	for _, key := range keys {
		command, err := tally.Command(key, add{1})
		must(t, err)
		transaction.Commands = append(transaction.Commands, command)
	}
	want, revision := client.CodeUnsupported, uint64(0)
	if supported {
		want, revision = "", 1
	}
	until(t, ctx, fmt.Sprintf("transaction %s has the code %q", name, want), func() bool {
		_, err := c.Transact(ctx, transaction)
		if err == nil && !supported {
			t.Fatalf("transaction %s succeeded in a cluster with an older node", name)
		}
		return client.CodeOf(err) == want
	})
	until(t, ctx, "the guard of "+name+" is refused", func() bool {
		_, err := c.Append(ctx, client.Append{Topic: tally.Kind, Key: keys[0], Events: []client.Event{{Type: "Added"}}}, client.Guard(tally.Kind, "none", client.Exists()))
		return client.CodeOf(err) == client.CodeConflict || client.CodeOf(err) == client.CodeUnsupported && !supported
	})
	for _, key := range keys {
		if head, err := c.Head(ctx, tally.Kind, key); err != nil || head.Revision != revision {
			t.Fatalf("%s is at revision %d (%v), want %d", key, head.Revision, err, revision)
		}
	}
}
