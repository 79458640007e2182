package client

import (
	"context"
	"errors"
	"regexp"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testkit"
)

// A listener that never accepts behaves like a frozen node.
func TestTimeoutMessages(t *testing.T) {
	frozen := testkit.Listen(t, "")
	defer frozen.Close()
	c, err := New(Options{Addrs: []string{frozen.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	plain := regexp.MustCompile(`did not respond in time|timed out`)
	misleading := regexp.MustCompile(`(?i)context|deadline|rpc|closed|canceled|leader`)
	check := func(name string, want Code, call func(context.Context) error) {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		err := call(ctx)
		if CodeOf(err) != want || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: got %v, want %s, wrapping context.DeadlineExceeded", name, err, want)
		} else if !plain.MatchString(err.Error()) || misleading.MatchString(err.Error()) {
			t.Errorf("%s: got %q, want a timeout without transport details", name, err)
		}
	}
	check("status", CodeUnavailable, func(ctx context.Context) error {
		_, err := c.Status(ctx)
		return err
	})
	check("write", CodeUnknownOutcome, func(ctx context.Context) error {
		_, err := c.CreateTopic(ctx, "orders")
		return err
	})
	check("query", CodeUnavailable, func(ctx context.Context) error {
		_, err := c.Query(ctx, Query{SQL: "select 1"})
		return err
	})
	check("live query", CodeUnavailable, func(ctx context.Context) (err error) {
		for _, err = range c.Watch(ctx, Query{SQL: "select 1"}) {
		}
		return err
	})
}
