package main

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/gesta-db/gesta/client"
)

// consumeReceipts runs until ctx is done. It reconnects by itself, but fails if its subscription is deleted, for example.
func consumeReceipts(ctx context.Context, db *client.Client) error {
	if err := db.Subscribe(ctx, "receipts", sendReceipt, client.SubscribeOptions{}); err != nil {
		return fmt.Errorf("consuming receipts: %w", err)
	}
	return nil
}

// sendReceipt reacts to a sale. Side effects, such as sending mail, belong here and not in the entity. If it returns an
// error, the event is delivered again.
func sendReceipt(_ context.Context, d *client.Delivery) error {
	event, err := tickets.ReadEvent(d.Recorded)
	if err != nil {
		return err
	}
	if sold, ok := event.(Sold); ok {
		// An event can arrive twice. Pass this key to your mail service, so that it sends only one receipt.
		idempotencyKey := fmt.Sprintf("%s/%s/%d", d.Topic, d.Key, d.Revision)
		slog.Info("receipt", "key", idempotencyKey, "seat", sold.Seat, "customer", sold.Customer)
	}
	return nil
}
