package constraint_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// populate creates members whose keys and addresses are m000, m001 and so on.
func (x fixture) populate(count int) {
	var group sync.WaitGroup
	for i := range count {
		group.Go(func() {
			if err := x.set(fmt.Sprintf("m%03d=m%03[1]d", i)); err != nil {
				x.Error(err)
			}
		})
	}
	group.Wait()
}

func TestExistingDuplicates(t *testing.T) {
	onNode(t, func(x fixture, n *testcluster.Node) {
		stop := x.serve(x.db, members())
		x.populate(200)
		x.accepts("a=same", "y=Same", "z=same", "deleted=m001")
		_, err := x.db.Execute(x.Context(), command("deleted", change{Delete: true}))
		x.must(err)
		stop()
		n.Settle()
		x.apply(uniqueEmail)
		if s := x.status("email"); s.State != "building" || !strings.Contains(s.Reason, "handler") {
			x.Fatalf("without a handler, the status is %+v", s)
		}
		kind := members()
		kind.Queue = 50 // less than a page
		x.serve(x.db, kind)
		if s := x.await("email", "violated"); fmt.Sprint(s.Duplicates) != "[[a y z]]" || s.CheckedEntities != 204 {
			x.Fatalf("got %+v", s)
		}
		x.awaitProblem("unique_violated", true)
		x.rejects("b=m199")
		x.accepts("a=same,usable", "z=same,usable")
		n.Crash()
		n.Start()
		x.accepts("z=other")
		x.rejects("z=same")
		x.await("email", "violated")
		x.accepts("a=")
		x.rejects("a=same")
		x.await("email", "valid")
		x.awaitProblem("unique_violated", false)
	})
}

// Commands reach entities before a slow backfill does, which a crash also interrupts.
func TestCommandsDuringBackfill(t *testing.T) {
	onNode(t, func(x fixture, n *testcluster.Node) {
		stop := x.serve(x.db, members())
		x.populate(700)
		x.accepts("x=x", "y=y", "z=m000")
		stop()
		slow := members()
		slow.Fold = func(_, e member) member {
			if strings.HasSuffix(e.Email, "50") {
				<-time.After(2 * time.Second)
			}
			return e
		}
		x.serve(x.db, slow)
		x.must(x.tryApply(uniqueEmail, client.Force()))
		x.accepts("new=x") // not recorded yet
		x.accepts("z=m000,kept")
		x.rejects("y=m001")
		if s := x.status("email"); s.State != "building" {
			x.Fatalf("the backfill was too fast for this test: %+v", s)
		}
		n.Crash()
		n.Start()
		if s := x.await("email", "violated"); fmt.Sprint(s.Duplicates) != "[[m000 z] [new x]]" {
			x.Errorf("got %+v", s)
		}
	})
}

func TestChangedDefinitions(t *testing.T) {
	onNode(t, func(x fixture, n *testcluster.Node) {
		x.serve(x.db, members())
		x.apply("{kind: unique, name: address, topic: member, value: state.email}")
		x.accepts("a=ann", "b=ANN,b")
		x.apply("{kind: unique, name: email, was: address, topic: member, value: state.email}")
		x.rejects("c=ann")
		x.apply(uniqueEmail)
		x.await("email", "violated")
		_, _, err := x.db.RollbackResource(x.Context(), "unique", "email", 0)
		x.must(err)
		x.await("email", "valid")

		x.must(x.tryApply(uniqueNick, client.Force())) // a has no nick
		x.awaitProblem("unique_stalled", true)
		if s := x.status("nick"); s.State != "building" || !slices.Equal(s.FailedKeys, []string{"a"}) || x.status("email").State != "valid" {
			x.Errorf("got %+v and %+v", s, x.status("email"))
		}
		if err := x.set("b=ANN"); client.CodeOf(err) != client.CodeInternal {
			x.Errorf("got %v for a state that lacks a field", err)
		}
		x.accepts("a=ann,a")
		x.await("nick", "valid")
		x.rejects("a=ann,other", "c=ann,c")

		for left, name := range slices.Backward([]string{"email", "nick"}) {
			x.must(x.db.DeleteResource(x.Context(), "unique", name))
			testkit.Eventually(x.T, "the claims of "+name+" are released", func() bool { return len(x.tags(n, "a")) == left })
		}
	})
}

func TestNewStateVersion(t *testing.T) {
	onNode(t, func(x fixture, _ *testcluster.Node) {
		stop := x.serve(x.db, members())
		x.apply(uniqueEmail)
		x.accepts("a=ann+1", "b=ann+2")
		next := members()
		next.StateVersion = 2
		next.Fold = func(_, e member) member {
			e.Email, _, _ = strings.Cut(e.Email, "+")
			return e
		}
		x.serve(x.db, next)
		x.await("email", "violated")
		stop()
		x.accepts("b=bob")
		x.await("email", "valid")
		x.rejects("c=ann+3")
	})
}

// The backfill and commands compute the same value from a Protobuf state, including a default and a large integer.
func TestProtobufStates(t *testing.T) {
	onNode(t, func(x fixture, _ *testcluster.Node) {
		type state = *gestav1.ConstraintStatus // any message with a string and a 64-bit integer
		x.serve(x.db, &client.Entity[state, change, member]{
			Kind: "member", Commands: client.Commands[change]{"Change": {}}, Events: client.Events[member]{"Changed": {0: {}}},
			New: func() state { return &gestav1.ConstraintStatus{} },
			Fold: func(_ state, e member) state {
				return &gestav1.ConstraintStatus{CheckedEntities: 1<<60 + uint64(len(e.Email))}
			},
			Decide: func(_ state, c change, _ *client.About) (client.Decision[member], error) {
				return client.Decision[member]{Events: []member{c.member}}, nil
			},
		})
		x.accepts("a=1")
		x.apply("{kind: unique, name: email, topic: member, value: '[state.name, state.checkedEntities]'}")
		x.await("email", "valid")
		x.rejects("b=2")
		x.accepts("b=22")
	})
}
