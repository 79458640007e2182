package transactions

import (
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/entitytest"
	"github.com/gesta-db/gesta/gestatest"
)

func TestLoanInAWorld(t *testing.T) {
	w := entitytest.NewWorld(t)
	members, books := entitytest.Add(w, Members), entitytest.Add(w, Books)
	books.When("b-7", Lend{Loan: "l-1"})
	_, err := w.Transact(members.Command("m-1", TakeSlot{Loan: "l-2"}), books.Command("b-7", Lend{Loan: "l-2"}))
	if client.RejectionOf(err).Code != "on_loan" || members.State("m-1").Loans != 0 {
		t.Errorf("got %v and %+v", err, members.State("m-1"))
	}
}

func TestRecipesOnAnEmbeddedNode(t *testing.T) {
	n, ctx, secret := gestatest.Open(t), t.Context(), []byte("secret")
	if err := n.Handle(ctx, client.Service{Name: "library", Kinds: []client.Kind{Members, Books, Addresses}}); err != nil {
		t.Fatal(err)
	}
	db := n.Client()
	want := func(err error, code string) {
		t.Helper()
		if no := client.RejectionOf(err); no == nil && (err != nil || code != "") || no != nil && no.Code != code {
			t.Fatalf("got %v, want the rejection %q", err, code)
		}
	}
	lend := func(book, loan string, wantLeft int, code string) {
		t.Helper()
		left, err := LendBook(ctx, db, "m-1", book, loan)
		if want(err, code); left != wantLeft {
			t.Fatalf("%d slots are left, want %d", left, wantLeft)
		}
	}
	lend("b-1", "l-1", 4, "")
	lend("b-1", "l-2", 0, "on_loan")
	lend("b-2", "l-3", 3, "")
	lend("b-1", "l-1", 4, "") // a retry

	want(ReserveBook(ctx, db, "m-1", "b-1", "r-1"), "")
	_, err := Members.Send(ctx, db, "m-1", Suspend{}, "")
	want(err, "")
	want(ReserveBook(ctx, db, "m-1", "b-2", "r-2"), "suspended")

	want(ChangeEmail(ctx, db, secret, "m-1", "", "a@example.com", "e-1"), "")
	want(ChangeEmail(ctx, db, secret, "m-2", "", "A@example.com", "e-2"), "taken")
	want(ChangeEmail(ctx, db, secret, "m-1", "a@example.com", "b@example.com", "e-3"), "")
	want(ChangeEmail(ctx, db, secret, "m-2", "b@example.com", "a@example.com", "e-4"), "changed")
	want(ChangeEmail(ctx, db, secret, "m-2", "", "A@example.com", "e-5"), "")
}
