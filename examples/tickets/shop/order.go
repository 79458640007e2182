package shop

import (
	"time"

	"github.com/gesta-db/gesta/client"
)

// ReservationTime is how long the seats of an unpaid order stay reserved.
const ReservationTime = 15 * time.Minute

// Order is the state of an order.
type Order struct {
	Status  Status `json:"status"`
	Account string `json:"account"`
	Show    string `json:"show"`
	Seats   int    `json:"seats"`
	Total   int64  `json:"total"`
}

// Status is the step that an order has reached. It is empty until the order is placed.
type Status string

// The statuses of an order.
const (
	Placed   Status = "placed"   // waiting for the show
	Refused  Status = "refused"  // the show did not hold the seats
	Reserved Status = "reserved" // waiting for the customer to pay
	Paying   Status = "paying"   // waiting for the wallet
	Paid     Status = "paid"
	Expired  Status = "expired"
	Refunded Status = "refunded" // the wallet was charged after the order expired
)

// The commands of an order. Customers send Place and Pay, and the others arrive as actions.
type (
	// Place orders seats for a show.
	Place struct {
		Account string `json:"account"`
		Show    string `json:"show"`
		Seats   int    `json:"seats"`
	}
	// Pay pays for the reserved seats from the account's wallet.
	Pay struct{}
	// ConfirmHold reports that the show holds the seats.
	ConfirmHold struct {
		Total int64 `json:"total"`
	}
	// HoldFailed reports that the show rejected Hold.
	HoldFailed client.ActionFailure
	// ConfirmCharge reports that the wallet was charged.
	ConfirmCharge struct{}
	// ChargeFailed reports that the wallet rejected Charge.
	ChargeFailed client.ActionFailure
	// Expire ends the reservation.
	Expire struct{}
)

// The events of an order.
type (
	OrderPlaced  Place
	OrderRefused struct {
		Reason string `json:"reason"`
	}
	SeatsReserved   ConfirmHold
	PaymentStarted  struct{}
	PaymentDeclined struct {
		Reason string `json:"reason"`
	}
	OrderPaid     struct{}
	OrderExpired  struct{}
	OrderRefunded struct{}
)

// Orders defines the kind "order".
var Orders = &client.Entity[Order, any, any]{
	Kind:   "order",
	Sends:  []string{"show", "wallet", "order"},
	Decide: Order.decide,
	Fold:   Order.fold,
	Commands: client.Commands[any]{
		"Place": Place{}, "Pay": Pay{}, "Expire": Expire{},
		"ConfirmHold": ConfirmHold{}, "HoldFailed": HoldFailed{},
		"ConfirmCharge": ConfirmCharge{}, "ChargeFailed": ChargeFailed{},
	},
	Events: client.Events[any]{
		"OrderPlaced": {0: OrderPlaced{}}, "OrderRefused": {0: OrderRefused{}}, "SeatsReserved": {0: SeatsReserved{}},
		"PaymentStarted": {0: PaymentStarted{}}, "PaymentDeclined": {0: PaymentDeclined{}},
		"OrderPaid": {0: OrderPaid{}}, "OrderExpired": {0: OrderExpired{}}, "OrderRefunded": {0: OrderRefunded{}},
	},

	StateVersion: 1,
}

// decide checks the status for every command, because replies and timers can arrive after the order has moved on. Such
// a command is accepted without events.
func (o Order) decide(command any, about *client.About) (Decision, error) {
	switch c := command.(type) {
	case Place:
		if o.Status != "" {
			return reject("already_placed", "order %s already exists", about.Key)
		}
		if c.Account == "" || c.Show == "" {
			return reject("invalid_order", "an account and a show are required")
		}
		hold := client.Send("show", c.Show, "Hold", Hold{Order: about.Key, Seats: c.Seats})
		return emit(OrderPlaced(c), hold.OnFailure("HoldFailed"))
	case ConfirmHold:
		if o.Status == Placed {
			deadline := client.Timer("deadline", about.Received.Add(ReservationTime), "Expire", Expire{})
			return emit(SeatsReserved(c), deadline)
		}
	case HoldFailed:
		if o.Status == Placed {
			return emit(OrderRefused{Reason: c.Code})
		}
	case Pay:
		if o.Status != Reserved {
			return reject("not_reserved", "cannot pay for an order with status %q", o.Status)
		}
		charge := client.Send("wallet", o.Account, "Charge", Charge{Order: about.Key, Amount: o.Total})
		return emit(PaymentStarted{}, charge.OnFailure("ChargeFailed"))
	case ConfirmCharge:
		if o.Status == Paying {
			return emit(OrderPaid{}, client.Cancel("deadline"))
		}
		if o.Status == Expired {
			return emit(OrderRefunded{}, client.Send("wallet", o.Account, "Refund", Refund{Order: about.Key, Amount: o.Total}))
		}
	case ChargeFailed:
		if o.Status == Paying {
			return emit(PaymentDeclined{Reason: c.Code})
		}
	case Expire:
		if o.Status == Reserved || o.Status == Paying {
			return emit(OrderExpired{}, client.Send("show", o.Show, "Release", Release{Order: about.Key}))
		}
	}
	return Decision{}, nil
}

func (o Order) fold(event any) Order {
	switch e := event.(type) {
	case OrderPlaced:
		o = Order{Status: Placed, Account: e.Account, Show: e.Show, Seats: e.Seats}
	case OrderRefused:
		o.Status = Refused
	case SeatsReserved:
		o.Status, o.Total = Reserved, e.Total
	case PaymentStarted:
		o.Status = Paying
	case PaymentDeclined:
		o.Status = Reserved
	case OrderPaid:
		o.Status = Paid
	case OrderExpired:
		o.Status = Expired
	case OrderRefunded:
		o.Status = Refunded
	}
	return o
}
