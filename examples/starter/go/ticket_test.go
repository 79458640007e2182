package main

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/entitytest"
)

// This test checks the entity's rules, without a server.
func TestTicketIsSoldOnce(t *testing.T) {
	now := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	sale := entitytest.For(t, tickets).Asked(client.About{Key: "t-1", Received: now}).
		When(Sell{Customer: "ann", Seat: "A1", Cents: 1990})
	sale.Then(Sold{Customer: "ann", Seat: "A1", Cents: 1990, At: now})
	sale.SetsTimer("expiry", 24*time.Hour, "Expire", Expire{})
	sale.And().When(Sell{Customer: "bob", Seat: "A2", Cents: 1990}).Rejects("already_sold")
}
