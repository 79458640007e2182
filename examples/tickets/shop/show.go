package shop

import "github.com/gesta-db/gesta/client"

// Limits on a show. They keep totals from overflowing.
const (
	maxSeats = 100_000
	maxPrice = 100_000_000
)

// Show is the state of a show.
type Show struct {
	Price int64          `json:"price"`
	Free  int            `json:"free"`
	Held  map[string]int `json:"held"` // seats by order, including paid orders
}

// The commands of a show.
type (
	// Announce puts a show on sale.
	Announce struct {
		Seats int   `json:"seats"`
		Price int64 `json:"price"`
	}
	// Hold takes seats off sale for an order.
	Hold struct {
		Order string `json:"order"`
		Seats int    `json:"seats"`
	}
	// Release puts the seats of an order back on sale.
	Release struct {
		Order string `json:"order"`
	}
)

// The events of a show.
type (
	ShowAnnounced Announce
	SeatsHeld     Hold
	SeatsReleased Release
)

// Shows defines the kind "show".
var Shows = &client.Entity[Show, any, any]{
	Kind:     "show",
	Sends:    []string{"order"},
	Decide:   Show.decide,
	Fold:     Show.fold,
	New:      func() Show { return Show{Held: map[string]int{}} },
	Commands: client.Commands[any]{"Announce": Announce{}, "Hold": Hold{}, "Release": Release{}},
	Events: client.Events[any]{
		"ShowAnnounced": {0: ShowAnnounced{}}, "SeatsHeld": {0: SeatsHeld{}}, "SeatsReleased": {0: SeatsReleased{}},
	},

	StateVersion: 1,
}

func (s Show) decide(command any, about *client.About) (Decision, error) {
	switch c := command.(type) {
	case Announce:
		if about.Revision > 0 {
			return reject("already_announced", "show %s is already on sale", about.Key)
		}
		if c.Seats < 1 || c.Seats > maxSeats || c.Price < 1 || c.Price > maxPrice {
			return reject("invalid_show", "a show has 1 to %d seats and a price from 1 to %d", maxSeats, maxPrice)
		}
		return emit(ShowAnnounced(c))
	case Hold:
		switch {
		case about.Revision == 0:
			return reject("unknown_show", "show %s is not on sale", about.Key)
		case c.Seats < 1 || s.Held[c.Order] > 0:
			return reject("invalid_hold", "an order holds at least one seat, and only once")
		case c.Seats > s.Free:
			return reject("sold_out", "requested %d seats, but only %d are free", c.Seats, s.Free)
		}
		return emit(SeatsHeld(c), client.Send("order", c.Order, "ConfirmHold", ConfirmHold{Total: int64(c.Seats) * s.Price}))
	case Release:
		if s.Held[c.Order] > 0 {
			return emit(SeatsReleased(c))
		}
	}
	return Decision{}, nil
}

func (s Show) fold(event any) Show {
	switch e := event.(type) {
	case ShowAnnounced:
		s.Free, s.Price = e.Seats, e.Price
	case SeatsHeld:
		s.Free -= e.Seats
		s.Held[e.Order] = e.Seats
	case SeatsReleased:
		s.Free += s.Held[e.Order]
		delete(s.Held, e.Order)
	}
	return s
}
