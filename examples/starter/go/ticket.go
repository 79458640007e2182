package main

import (
	"time"

	"github.com/gesta-db/gesta/client"
)

// validity is how long a ticket is valid after its sale.
const validity = 24 * time.Hour

// Ticket is the state of an entity. A ticket is sold once, and expires a day later.
type Ticket struct {
	Status string    `json:"status"` // "valid", "expired", or empty before the sale
	Seat   string    `json:"seat"`
	Cents  int       `json:"cents"`
	Sold   time.Time `json:"sold"`
}

// A Command asks for a change. Its decide method returns the resulting events, or rejects it.
type Command interface {
	decide(t Ticket, now time.Time) (Decision, error)
}

// An Event records a change. Its fold method returns the state after it.
type Event interface {
	fold(t Ticket) Ticket
}

// Decision is the result of an accepted command.
type Decision = client.Decision[Event]

var tickets = &client.Entity[Ticket, Command, Event]{
	Kind:         "ticket",
	StateVersion: 1,
	Commands:     client.Commands[Command]{"Sell": Sell{}, "Expire": Expire{}},
	Events:       client.Events[Event]{"Sold": {0: Sold{}}, "Expired": {0: Expired{}}},
	Sends:        []string{"ticket"}, // for its timer
	Decide:       func(t Ticket, c Command, about *client.About) (Decision, error) { return c.decide(t, about.Received) },
	Fold:         func(t Ticket, e Event) Ticket { return e.fold(t) },
}

// Sell sells a ticket for a seat.
type Sell struct {
	Customer string `json:"customer"`
	Seat     string `json:"seat"`
	Cents    int    `json:"cents"`
}

func (c Sell) decide(t Ticket, now time.Time) (Decision, error) {
	switch {
	case c.Customer == "":
		return Decision{}, client.Reject("invalid", "customer is required").With("field", "customer")
	case c.Seat == "" || len(c.Seat) > 10:
		return Decision{}, client.Reject("invalid", "seat must have 1 to 10 bytes").With("field", "seat")
	case c.Cents < 1 || c.Cents > 1_000_000:
		return Decision{}, client.Reject("invalid", "cents must be from 1 to 1000000").With("field", "cents")
	case t.Status != "":
		return Decision{}, client.Reject("already_sold", "this ticket is for seat %s", t.Seat)
	}
	return Decision{
		Events:  []Event{Sold{Customer: c.Customer, Seat: c.Seat, Cents: c.Cents, At: now}},
		Actions: []client.Action{client.Timer("expiry", now.Add(validity), "Expire", Expire{})},
	}, nil
}

// Sold records a sale.
type Sold struct {
	Customer string    `json:"customer"`
	Seat     string    `json:"seat"`
	Cents    int       `json:"cents"`
	At       time.Time `json:"at"`
}

func (e Sold) fold(Ticket) Ticket {
	return Ticket{Status: "valid", Seat: e.Seat, Cents: e.Cents, Sold: e.At}
}

// Expire is the command of the ticket's timer.
type Expire struct{}

func (Expire) decide(t Ticket, _ time.Time) (Decision, error) {
	if t.Status != "valid" {
		return Decision{}, nil
	}
	return Decision{Events: []Event{Expired{}}}, nil
}

// Expired records that a ticket is no longer valid.
type Expired struct{}

func (Expired) fold(t Ticket) Ticket {
	t.Status = "expired"
	return t
}
