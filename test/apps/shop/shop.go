package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/gesta-db/gesta/client"
)

const (
	// writeInterval is the pause between two writes to the same store.
	writeInterval = 20 * time.Millisecond
	// minOrders is how many orders of a run the backup must cover before start returns.
	minOrders = 10
)

// order is an event that the application has sent. Its ID is also its key.
type order struct {
	id          string
	sent, acked time.Time // acked is zero if the outcome is unknown
}

// shop is the state of the application. Its commands run one at a time.
type shop struct {
	db *pgxpool.Pool

	cancel   context.CancelFunc // stops the writers; nil if they have never run
	writers  sync.WaitGroup
	verified []string  // the orders that the last check found
	covered  time.Time // a time that the backup is known to cover

	mu     sync.Mutex
	sent   int               // the number of orders ever sent
	orders []order           // the orders sent since the last check
	keys   map[string]string // the idempotency key of each order that the webhook has received
	fault  error             // the first inconsistency of these keys
}

func connect() (*client.Client, error) {
	return client.New(client.Options{Addrs: []string{os.Getenv("GESTA_ADDR")}, Timeout: timeout})
}

// receive serves the webhook. An event must always have the same idempotency key, and no other event may have it.
func (s *shop) receive(w http.ResponseWriter, r *http.Request) {
	var e struct{ ID string }
	if err := json.NewDecoder(r.Body).Decode(&e); err != nil { // the sender was killed
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	id, key := e.ID, r.Header.Get("Idempotency-Key")
	s.mu.Lock()
	defer s.mu.Unlock()
	for otherID, otherKey := range s.keys {
		if (otherID == id) != (otherKey == key) && s.fault == nil {
			s.fault = fmt.Errorf("the webhook received %s with the key %s, and then %s with the key %s", otherID, otherKey, id, key)
		}
	}
	s.keys[id] = key
}

// placeOrder appends the next order.
func (s *shop) placeOrder(ctx context.Context, c *client.Client) error {
	s.mu.Lock()
	s.sent++
	id, i := fmt.Sprint("o-", s.sent), len(s.orders)
	s.orders = append(s.orders, order{id: id, sent: time.Now()})
	s.mu.Unlock()
	_, err := c.Append(ctx, client.Append{Topic: "orders", Key: id, Events: []client.Event{
		{ID: id, Type: "OrderPlaced", ContentType: "application/json", Data: []byte(`{"total":120}`)},
	}})
	if err == nil {
		s.mu.Lock()
		s.orders[i].acked = time.Now()
		s.mu.Unlock()
	}
	return err
}

// start starts the writers. Each stops at its first error, so that the log must contain a prefix of the orders.
func (s *shop) start(ctx context.Context, _ time.Time) error {
	c, err := connect()
	if err != nil {
		return err
	}
	writing, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	repeat := func(write func() error) {
		for writing.Err() == nil && write() == nil {
			<-time.After(writeInterval)
		}
	}
	s.writers.Go(func() {
		defer c.Close()
		repeat(func() error { return s.placeOrder(writing, c) })
	})
	s.writers.Go(func() {
		repeat(func() error {
			_, err := s.db.Exec(context.Background(), "insert into customers (name) values ('ann')")
			return err
		})
	})
	err = eventually(ctx, func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.orders) <= minOrders {
			return fmt.Errorf("only %d orders were sent", len(s.orders))
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.covered = time.Now()
	return awaitBackup(ctx, s.covered)
}

func (s *shop) stopWriting() {
	if s.cancel != nil {
		s.cancel()
	}
	s.writers.Wait()
}

// awaitBackup waits until the recovery point is after a time.
func awaitBackup(ctx context.Context, at time.Time) error {
	c, err := connect()
	if err != nil {
		return err
	}
	defer c.Close()
	return eventually(ctx, func() error {
		all, err := c.Backups(ctx, "")
		if err == nil && (len(all) != 1 || !all[0].RecoveryPoint.After(at)) {
			err = fmt.Errorf("the backup does not cover %v: %+v", at, all)
		}
		return err
	})
}

// check verifies the log of a restored cluster, appends more orders, and waits until the read model, the webhook and
// the captured table agree with the log.
func (s *shop) check(ctx context.Context, restoredTo time.Time) error {
	c, err := connect()
	if err != nil {
		return err
	}
	defer c.Close()
	if err := s.checkLog(ctx, c, restoredTo); err != nil {
		return err
	}
	for range minOrders { // they reuse the offsets of lost events
		if err := s.placeOrder(ctx, c); err != nil {
			return err
		}
	}
	for _, o := range s.orders {
		s.verified = append(s.verified, o.id)
	}
	s.orders = nil
	return eventually(ctx, func() error {
		customers, err := readKeys(ctx, c, "customers")
		return errors.Join(err, s.checkTable(ctx, "customers", customers), s.checkTable(ctx, "orders", s.verified), s.checkWebhook())
	})
}

// checkLog checks that the log has the verified orders and then a prefix of the later ones, which ends at the restored
// time. It adds that prefix to the verified orders.
func (s *shop) checkLog(ctx context.Context, c *client.Client, restoredTo time.Time) error {
	log, err := readKeys(ctx, c, "orders")
	if err != nil {
		return err
	}
	complete := restoredTo
	if complete.IsZero() {
		complete = s.covered
	}
	for _, o := range s.orders {
		switch restored := len(s.verified) < len(log); {
		case !restored && !o.acked.IsZero() && o.acked.Before(complete):
			return fmt.Errorf("order %s was acknowledged at %v, but is lost", o.id, o.acked)
		case restored && !restoredTo.IsZero() && o.sent.After(restoredTo):
			return fmt.Errorf("order %s was sent at %v, but is in the log", o.id, o.sent)
		case restored:
			s.verified = append(s.verified, o.id)
		}
	}
	if s.orders = nil; !slices.Equal(log, s.verified) {
		return fmt.Errorf("the log has the orders %v, want %v", log, s.verified)
	}
	return nil
}

// readKeys returns the key of each event in a topic.
func readKeys(ctx context.Context, c *client.Client, topic string) (keys []string, err error) {
	for e, err := range c.Read(ctx, client.TopicScope(topic), client.ReadOptions{}).All() {
		if err != nil {
			return nil, err
		}
		keys = append(keys, e.Key)
	}
	return keys, nil
}

// checkTable checks that a table has a row for each key, and no other.
func (s *shop) checkTable(ctx context.Context, table string, keys []string) error {
	rows, _ := s.db.Query(ctx, "select id::text from "+table) // CollectRows returns the error
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err
	}
	slices.Sort(ids)
	if keys = slices.Compact(slices.Sorted(slices.Values(keys))); !slices.Equal(ids, keys) {
		return fmt.Errorf("table %s has the rows %v, but the log has %v", table, ids, keys)
	}
	return nil
}

// checkWebhook checks that the webhook has received every verified order, with consistent idempotency keys.
func (s *shop) checkWebhook() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range s.verified {
		if _, received := s.keys[id]; !received {
			return fmt.Errorf("the webhook has not received %s, only %v", id, slices.Sorted(maps.Keys(s.keys)))
		}
	}
	return s.fault
}
