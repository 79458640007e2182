package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

// seeder writes the test data of a data directory through a server.
type seeder struct {
	*client.Client
	http       string // HOST:PORT
	httpClient *http.Client
}

// step is one idempotent step of writing the test data. Repeating it adds nothing and returns the original response,
// which tests deduplication across an upgrade. Recorded directories depend on the order, so add new steps at the end.
type step struct {
	name string
	run  func(context.Context, *seeder) (any, error)
}

// eventTime is the producer-supplied time of the test events.
var eventTime = time.Date(2020, 2, 29, 23, 59, 59, 123456789, time.UTC)

// keys are the stream keys that programs are most likely to mishandle.
var keys = []string{
	"", " ", "a/b//c/", "/", "..", "%2F", "a?b=c#d", "Größe-数据-🌍", "e\u0301", "\u00e9", "line\nbreak", "tab\t", `"quoted"`, "nul\x00", "\ufeffmark",
	strings.Repeat("k", 1024),
}

var seedSteps = []step{
	{"an event with everything", func(ctx context.Context, s *seeder) (any, error) {
		return s.Append(ctx, client.Append{Topic: "orders", Key: "42", Expect: client.None(), Events: []client.Event{{
			ID: "placed-42", Type: "OrderPlaced", SchemaVersion: 3, ContentType: "application/json", Data: []byte(`{"total": 12.50, "big": 9007199254740993}`),
			Time: eventTime, Source: "/shop", Tags: []string{"vip", "straße"}, Metadata: map[string]string{"actor": "ann", "correlation_id": "c-1", "note": "zwölf"},
		}}})
	}},
	{"two events that expect a revision", func(ctx context.Context, s *seeder) (any, error) {
		return s.Append(ctx, client.Append{Topic: "orders", Key: "42", Expect: client.Revision(1), Events: []client.Event{
			{ID: "noted-42", Type: "NoteAdded", ContentType: "text/plain", Data: []byte("call back\non Monday")}, {ID: "seen-42", Type: "Seen"},
		}})
	}},
	{"bytes", func(ctx context.Context, s *seeder) (any, error) {
		all := make([]byte, 256)
		for i := range all {
			all[i] = byte(i)
		}
		return s.Append(ctx, client.Append{Topic: "bytes", Events: []client.Event{{ID: "all", Type: "Stored", ContentType: "application/octet-stream", Data: all}}})
	}},
	{"odd keys", func(ctx context.Context, s *seeder) (any, error) {
		var all []client.Result
		for i, key := range keys {
			r, err := s.Append(ctx, client.Append{Topic: "keys", Key: key, Events: []client.Event{{ID: fmt.Sprint("key-", i), Type: "Named", Data: []byte("{}")}}})
			if err != nil {
				return nil, fmt.Errorf("the key %q: %w", key, err)
			}
			all = append(all, r)
		}
		return all, nil
	}},
	{"a commit with a command id", func(ctx context.Context, s *seeder) (any, error) {
		return s.Commit(ctx, []client.Append{
			{Topic: "accounts", Key: "b", Events: []client.Event{{Type: "Withdrawn", Data: []byte("5")}}},
			{Topic: "accounts", Key: "a", Events: []client.Event{{Type: "Deposited", Data: []byte("5")}, {Type: "Noted"}}},
		}, client.CommandID("transfer-1"))
	}},
	{"a commit with an Idempotency-Key", func(ctx context.Context, s *seeder) (any, error) {
		return s.post(ctx, "/v1/commits", `{"streams":[{"topic":"accounts","key":"d","events":[{"type":"Withdrawn","data":{"n": 1.0}}]},
			{"topic":"accounts","key":"c","expectation":"none","events":[{"type":"Deposited","data":"text"}]}]}`, "transfer-2")
	}},
	{"partitions", func(ctx context.Context, s *seeder) (any, error) {
		var all []client.Result
		for i := range 12 {
			r, err := s.Append(ctx, client.Append{Topic: "spread", Key: fmt.Sprint("part-", i), Events: []client.Event{{ID: "only", Type: "Put", Data: fmt.Append(nil, i)}}})
			if err != nil {
				return nil, err
			}
			all = append(all, r)
		}
		return all, nil
	}},
	{"commands", func(ctx context.Context, s *seeder) (any, error) {
		var all []client.Outcome
		for i := range 10 {
			o, err := tally.Send(ctx, s.Client, "ten", add{i}, fmt.Sprint("add-", i))
			if err != nil {
				return nil, err
			}
			all = append(all, o)
		}
		return all, nil
	}},
	{"a rejection", func(ctx context.Context, s *seeder) (any, error) {
		_, err := tally.Send(ctx, s.Client, "ten", add{-1}, "negative")
		for client.CodeOf(err) == client.CodeUnknownOutcome && ctx.Err() == nil { // an attempt was lost while the cluster started
			_, err = tally.Send(ctx, s.Client, "ten", add{-1}, "negative")
		}
		if r := client.RejectionOf(err); r != nil {
			return r, nil
		}
		return nil, fmt.Errorf("it is not rejected: %w", err)
	}},
	{"a deletion", func(ctx context.Context, s *seeder) (any, error) {
		if _, err := tally.Send(ctx, s.Client, "gone", add{1}, "only"); err != nil && client.CodeOf(err) != client.CodeGone {
			return nil, err
		}
		return s.DeleteEntity(ctx, client.Deletion{Kind: tally.Kind, Key: "gone", ID: "end"})
	}},
	{"large events", func(ctx context.Context, s *seeder) (any, error) { // together larger than a 4 MiB segment
		var all []client.Result
		for i := range 6 {
			r, err := s.Append(ctx, client.Append{Topic: "large", Key: "l", Events: []client.Event{{
				ID: fmt.Sprint("large-", i), Type: "Filled", ContentType: "text/plain", Data: bytes.Repeat([]byte{'a' + byte(i)}, 900_000),
			}}})
			if err != nil {
				return nil, err
			}
			all = append(all, r)
		}
		return all, nil
	}},
	{"after the large events", func(ctx context.Context, s *seeder) (any, error) {
		return s.Append(ctx, client.Append{Topic: "orders", Key: "42", Events: []client.Event{{ID: "paid-42", Type: "OrderPaid", Data: []byte(`{"amount":12.5}`)}}})
	}},
	{"states", func(ctx context.Context, s *seeder) (any, error) {
		var all []client.EntityState
		for _, revision := range []uint64{1, 5, 10} {
			state, err := s.State(ctx, tally.Kind, "ten", client.AtRevision(revision))
			if err != nil {
				return nil, err
			}
			all = append(all, state.EntityState)
		}
		return all, nil
	}},
}

// post sends an HTTP request with an idempotency key.
func (s *seeder) post(ctx context.Context, path, body, key string) (any, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.http+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Idempotency-Key", key)
	response, err := s.httpClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode/100 != 2 {
		err = errors.New(string(text))
	}
	return json.RawMessage(text), err
}

// begin performs the setup that is not idempotent: it creates the shards, the topics and a cursor.
func (s *seeder) begin(ctx context.Context) error {
	for range 2 {
		if _, err := s.AddShard(ctx, 0); err != nil {
			return err
		}
	}
	if _, err := s.CreateTopic(ctx, "spread", client.Partitioned(3)); err != nil {
		return err
	}
	if _, err := s.CreateTopic(ctx, "beside", client.ColocatedWith("spread")); err != nil {
		return err
	}
	if _, err := s.CreateTopic(ctx, "empty", client.OnShards(2)); err != nil {
		return err
	}
	first, err := s.Append(ctx, client.Append{Topic: "orders", Key: "1", Events: []client.Event{{Type: "OrderPlaced", Data: []byte("null")}}})
	if err != nil {
		return err
	}
	_, err = s.SetCursor(ctx, "billing", first.Position)
	return err
}
