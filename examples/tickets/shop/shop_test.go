package shop

import (
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client/entitytest"
)

func TestOrderActions(t *testing.T) {
	placed := entitytest.For(t, Orders).Given(OrderPlaced{Account: "ann", Show: "hamlet", Seats: 2})
	placed.When(ConfirmHold{Total: 50}).SetsTimer("deadline", 15*time.Minute, "Expire", Expire{}).
		And().When(Pay{}).Sends("wallet", "ann", "Charge", Charge{Order: "key", Amount: 50}).
		And().When(ConfirmCharge{}).Then(OrderPaid{}).Cancels("deadline")
}

// open returns a world with a show of 10 seats at 25 each, and a wallet of 60 for ann.
func open(t *testing.T) (*entitytest.World, *entitytest.Kind[Order, any, any], *entitytest.Kind[Show, any, any], *entitytest.Kind[Wallet, any, any]) {
	w := entitytest.NewWorld(t)
	orders, shows, wallets := entitytest.Add(w, Orders), entitytest.Add(w, Shows), entitytest.Add(w, Wallets)
	shows.When("hamlet", Announce{Seats: 10, Price: 25})
	wallets.When("ann", TopUp{Amount: 60})
	return w, orders, shows, wallets
}

func want[T comparable](t *testing.T, got, expected T) {
	t.Helper()
	if got != expected {
		t.Errorf("got %+v, want %+v", got, expected)
	}
}

func TestPaidOrderKeepsItsSeats(t *testing.T) {
	w, orders, shows, wallets := open(t)
	orders.When("o-1", Place{Account: "ann", Show: "hamlet", Seats: 2})
	orders.When("o-1", Pay{})
	orders.When("o-1", Pay{}).Rejects("not_reserved")
	want(t, len(orders.Timers("o-1")), 0)
	w.Advance(time.Hour)
	want(t, orders.State("o-1").Status, Paid)
	want(t, shows.State("hamlet").Free, 8)
	want(t, wallets.State("ann").Balance, 10)
}

func TestReservationExpires(t *testing.T) {
	w, orders, shows, _ := open(t)
	orders.When("o-1", Place{Account: "ann", Show: "hamlet", Seats: 2})
	w.Advance(ReservationTime - time.Second)
	want(t, shows.State("hamlet").Free, 8)
	w.Advance(time.Second)
	want(t, shows.State("hamlet").Free, 10)
	orders.When("o-1", Pay{}).Rejects("not_reserved")
}

func TestDeadlineAfterPayment(t *testing.T) {
	_, orders, _, _ := open(t)
	orders.When("o-1", Place{Account: "ann", Show: "hamlet", Seats: 2})
	orders.When("o-1", Pay{})
	orders.DeliverCancelled("o-1", "deadline")
	want(t, orders.State("o-1").Status, Paid)
}

func TestLateChargeIsRefunded(t *testing.T) {
	w, orders, _, wallets := open(t)
	orders.When("o-1", Place{Account: "ann", Show: "hamlet", Seats: 2})
	wallets.Pause()
	orders.When("o-1", Pay{})
	w.Advance(15 * time.Minute)
	wallets.Resume()
	want(t, orders.State("o-1").Status, Refunded)
	want(t, wallets.State("ann").Balance, 60)
}

func TestDeclinedPaymentCanBeRetried(t *testing.T) {
	_, orders, _, wallets := open(t)
	orders.When("o-1", Place{Account: "ann", Show: "hamlet", Seats: 3})
	orders.When("o-1", Pay{})
	wallets.When("ann", TopUp{Amount: 15})
	orders.When("o-1", Pay{})
	expected := []any{PaymentStarted{}, PaymentDeclined{Reason: "insufficient_funds"}, PaymentStarted{}, OrderPaid{}}
	if got := orders.Events("o-1")[2:]; !slices.Equal(got, expected) {
		t.Errorf("got %#v", got)
	}
}

func TestRefusedOrders(t *testing.T) {
	_, orders, _, _ := open(t)
	for reason, order := range map[string]Place{
		"sold_out":     {Account: "ann", Show: "hamlet", Seats: 11},
		"invalid_hold": {Account: "ann", Show: "hamlet", Seats: -1},
		"unknown_show": {Account: "ann", Show: "lear", Seats: 1},
	} {
		orders.When(reason, order)
		want[any](t, orders.Events(reason)[1], OrderRefused{Reason: reason})
	}
}

func TestEmailIsUnique(t *testing.T) {
	w := entitytest.NewWorld(t)
	accounts, addresses := entitytest.Add(w, Accounts), entitytest.Add(w, Addresses)
	accounts.When("ann", SetEmail{Email: "Ann <a@example.org>"}).Rejects("invalid_email")
	accounts.When("bob", SetEmail{Email: "b@example.org"})

	addresses.Pause() // both claims are now in flight at the same time
	accounts.When("ann", SetEmail{Email: "a@example.org"})
	accounts.When("bob", SetEmail{Email: "A@example.org"})
	accounts.When("ann", SetEmail{Email: "c@example.org"}).Rejects("change_in_progress")
	addresses.Resume()
	want(t, accounts.State("ann"), Account{Email: "a@example.org"})
	want(t, accounts.State("bob"), Account{Email: "b@example.org"})

	accounts.When("ann", SetEmail{Email: "c@example.org"})
	accounts.When("bob", SetEmail{Email: "a@example.org"})
	want(t, accounts.State("bob"), Account{Email: "a@example.org"})
	want(t, addresses.State(addressKey("b@example.org")), Address{})
}
