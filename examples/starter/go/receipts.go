package main

import (
	"context"
	"log/slog"

	"github.com/gesta-db/gesta/client"
)

// sendReceipt reacts to a sale. Side effects, such as sending mail, belong here and not in the entity. If it returns an
// error, the event is delivered again.
func sendReceipt(_ context.Context, d *client.Delivery) error {
	if d.Type != "Sold" { // the tombstone of an erased ticket also arrives
		return nil
	}
	event, err := tickets.ReadEvent(d.Recorded)
	if err != nil {
		return err
	}
	if sold, ok := event.(Sold); ok {
		// An event can arrive twice. Pass this key to your mail service, so that it sends only one receipt.
		slog.Info("receipt", "key", d.IdempotencyKey, "seat", sold.Seat, "customer", sold.Customer)
	}
	return nil
}
