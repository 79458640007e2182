//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

func key(i int) string { return "k" + strconv.Itoa(i) }

// saved returns an append of one event with JSON data.
func saved(topic string, stream int, format string, args ...any) client.Append {
	e := client.Event{Type: "Saved", ContentType: "application/json", Data: fmt.Appendf(nil, format, args...)}
	return client.Append{Topic: topic, Key: key(stream), Events: []client.Event{e}}
}

// load stores a number of appends in order. Those of one commit must have different streams.
func (n *node) load(ctx context.Context, count, perCommit int, generate func(i int) client.Append) error {
	for first := 0; first < count; first += perCommit {
		var commit []client.Append
		for i := first; i < min(first+perCommit, count); i++ {
			commit = append(commit, generate(i))
		}
		if _, err := n.Commit(ctx, commit); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) apply(ctx context.Context, format string, args ...any) error {
	file := client.Declarations{Name: "growth.yaml", Text: fmt.Appendf(nil, format, args...)}
	_, _, err := n.Apply(ctx, []client.Declarations{file}, client.Immediately())
	return err
}

// applyView defines a view and waits until it is ready.
func (n *node) applyView(ctx context.Context, name, fields string) error {
	if err := n.apply(ctx, "{kind: view, name: %s, %s}", name, fields); err != nil {
		return err
	}
	return n.awaitViews(ctx, name)
}

// awaitViews waits until a view is ready on every node. An empty name selects all views.
func (n *node) awaitViews(ctx context.Context, name string) error {
	return until(ctx, func() (bool, error) {
		views, unreachable, err := n.Views(ctx, name)
		building := slices.ContainsFunc(views, func(v client.ViewStatus) bool { return v.State != "ready" })
		return len(views) > 0 && len(unreachable) == 0 && !building, err
	})
}

// awaitIndex waits until the plan of a statement searches an index.
func (n *node) awaitIndex(ctx context.Context, statement string) error {
	return until(ctx, func() (bool, error) {
		r, err := n.Query(ctx, client.Query{SQL: "explain query plan " + statement})
		return err == nil && strings.Contains(fmt.Sprint(r.Rows), "SEARCH"), err
	})
}

// applyBackup defines a backup in the node's directory and waits until it has caught up.
func (n *node) applyBackup(ctx context.Context) error {
	dir := filepath.Join(n.dir, "backup")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := n.apply(ctx, "{kind: backup, name: main, to: {directory: %q}}", dir); err != nil {
		return err
	}
	return n.awaitBackup(ctx)
}

func (n *node) awaitBackup(ctx context.Context) error {
	now := time.Now()
	return until(ctx, func() (bool, error) {
		b, err := n.Backups(ctx, "main")
		return len(b) == 1 && b[0].RecoveryPoint.After(now) && b[0].PendingBytes < 1<<20, err
	})
}

// erase requests the erasure of each stream separately, and waits for the receipts.
func (n *node) erase(ctx context.Context, topic string, o client.EraseOptions, keys ...string) error {
	for _, k := range keys {
		if _, err := n.Erase(ctx, topic, []string{k}, o); err != nil {
			return err
		}
	}
	return until(ctx, func() (bool, error) {
		erased := 0
		for e, err := range n.Erasures(ctx, topic, keys...) {
			if err != nil || e.State != "erased" {
				return false, err
			}
			erased++
		}
		return erased == len(keys), nil
	})
}

// expire limits the number of a topic's events, and waits until its oldest event has expired.
func (n *node) expire(ctx context.Context, topic string, keep int) error {
	oldest := func() (uint64, error) {
		r := n.Read(ctx, client.TopicScope(topic), client.ReadOptions{Limit: 1})
		defer r.Close()
		e, err := r.Next()
		if err != nil {
			return 0, err
		}
		return e.Offset, nil
	}
	before, err := oldest()
	if err != nil {
		return err
	}
	if err := n.apply(ctx, "{kind: topic, name: %s, keep: {events: %d}}", topic, keep); err != nil {
		return err
	}
	return until(ctx, func() (bool, error) {
		now, err := oldest()
		return now > before, err
	})
}

// expect fails unless a statement returns one integer with the wanted value, and no warning.
func expect(ctx context.Context, c *client.Client, want int, statement string, params ...any) error {
	r, err := c.Query(ctx, client.Query{SQL: statement, Params: params})
	if err != nil {
		return fmt.Errorf("%s: %w", statement, err)
	}
	if len(r.Rows) != 1 || r.Rows[0][0] != int64(want) || len(r.Warnings) > 0 {
		return fmt.Errorf("%s %v: got %v with the warnings %q, want %d", statement, params, r.Rows, r.Warnings, want)
	}
	return nil
}
