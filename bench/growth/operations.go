//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

// subject is a node that holds a data set of some size.
type subject struct {
	*node
	size   int
	round  int   // from 0
	joined *node // while a second node runs
}

type action func(ctx context.Context, s *subject) error

// dataSet is stored once at each size, and serves several operations.
type dataSet struct {
	unit       string
	size       int // the smaller one
	store      action
	operations []operation
}

// operation is a change that is the same at both sizes. Only run is measured.
type operation struct {
	name               string
	before, run, after action
	// alone is set if no unrelated query runs during the operation. Its own duration is the wait.
	alone bool
	// busy is set if the node has other work, so the measurement ends when run returns.
	busy bool
}

func dataSets(rows int) []dataSet {
	plain := defineAccounts("")
	return []dataSet{
		{"rows", rows, storeAccounts, []operation{
			{name: "look up 2,000 rows", run: lookUp},
			{name: "erase one row", run: eraseRow},
			{name: "restart and attach", before: attach, run: restartAndAttach, alone: true},
			{name: "add an index", run: addIndex, after: plain},
			{name: "add search", run: defineAccounts(", search: [name]"), after: plain},
			{name: "drop a view", run: dropView("accounts"), after: plain},
			{name: "query a new node", before: join, run: queryJoined, after: leave, alone: true, busy: true},
		}},
		{"events", rows, storePositions, []operation{{name: "expire one segment", run: expireSegment}}},
		{"segments", touchedSegments, storeOrders, []operation{{name: "erase 100 streams, scheduled", run: eraseOrders}}},
		{"live queries", 100, watchCarts, []operation{{name: "change an unwatched key", run: changeUnwatched, alone: true}}},
		{"items", 500, storeTeam, []operation{{name: "append an item", run: addMember}}},
		{"views", 10, storeViews, []operation{{name: "create a view", run: createView, after: dropView("added")}}},
		{"hours", 24, setTimer, []operation{{name: "list a timer", run: listTimer}}},
	}
}

func storeAccounts(ctx context.Context, s *subject) error {
	if err := s.load(ctx, s.size, commitStreams, opened); err != nil {
		return err
	}
	return s.applyView(ctx, "accounts", accountFields)
}

func defineAccounts(extra string) action {
	return func(ctx context.Context, s *subject) error { return s.applyView(ctx, "accounts", accountFields+extra) }
}

func dropView(name string) action {
	return func(ctx context.Context, s *subject) error { return s.DeleteResource(ctx, "view", name) }
}

func lookUp(ctx context.Context, s *subject) error {
	for i := range 2000 {
		if err := expect(ctx, s.Client, 0, "select balance from accounts where key = ?", key(i*7919%s.size)); err != nil {
			return err
		}
	}
	return nil
}

func eraseRow(ctx context.Context, s *subject) error {
	return s.erase(ctx, "account", client.EraseOptions{Now: true}, key(s.round))
}

func attach(ctx context.Context, s *subject) error {
	stop, err := s.StartServing(ctx, service("1"))
	if err != nil {
		return err
	}
	defer stop()
	k := key(s.size / 2)
	balance, err := send(ctx, s.Client, k, deposit{Amount: 1})
	if err != nil {
		return err
	}
	return expect(ctx, s.Client, balance, "select balance from accounts where key = ?", k)
}

func restartAndAttach(ctx context.Context, s *subject) error {
	s.stop()
	if err := s.start(ctx, s.node); err != nil {
		return err
	}
	return attach(ctx, s)
}

func addIndex(ctx context.Context, s *subject) error {
	if err := s.applyView(ctx, "accounts", accountFields+", indexes: [[name]]"); err != nil {
		return err
	}
	return s.awaitIndex(ctx, "select key from accounts where name = ''")
}

func join(ctx context.Context, s *subject) (err error) {
	if s.joined, err = newNode(s.binary, s.dir, fmt.Sprint("joined", s.round), s.args...); err != nil {
		return err
	}
	return s.joined.start(ctx, s.node)
}

func queryJoined(ctx context.Context, s *subject) error {
	return expect(ctx, s.joined.Client, 0, "select balance from accounts where key = ?", key(s.size/3))
}

func leave(ctx context.Context, s *subject) error {
	defer s.joined.stop()
	return s.RemoveNode(ctx, s.joined.id)
}

const (
	trucks         = 200
	positionFields = "topic: position, columns: {lat: data.lat}"
)

func position(i int) client.Append {
	return saved("position", i%trucks, `{"lat":%d,"report":%q}`, i, rand.Text())
}

// storePositions fills about one segment for each round, before the events that stay.
func storePositions(ctx context.Context, s *subject) error {
	padding := strings.Repeat("x", segmentBytes/trucks)
	err := s.load(ctx, (rounds+1)*trucks, 5, func(i int) client.Append {
		return saved("position", i%trucks, `{"lat":0,"report":%q}`, padding)
	})
	if err != nil {
		return err
	}
	expirable := time.Now().Add(time.Minute) // the minimum retention
	if err := s.load(ctx, s.size, commitStreams, position); err != nil {
		return err
	}
	if err := s.applyView(ctx, "positions", positionFields); err != nil {
		return err
	}
	return until(ctx, func() (bool, error) { return time.Now().After(expirable), nil })
}

func expireSegment(ctx context.Context, s *subject) error {
	if err := s.expire(ctx, "position", s.size+(rounds-s.round)*trucks-trucks/2); err != nil {
		return err
	}
	return expect(ctx, s.Client, trucks, "select count(*) from positions")
}

const (
	touchedSegments  = 20
	ordersPerSegment = 100
)

func storeOrders(ctx context.Context, s *subject) error {
	err := s.load(ctx, s.size*ordersPerSegment, 5, func(i int) client.Append {
		e := client.Event{Type: "Saved", Data: make([]byte, segmentBytes/ordersPerSegment)}
		rand.Read(e.Data)
		return client.Append{Topic: "order", Key: key(i), Events: []client.Event{e}}
	})
	if err != nil {
		return err
	}
	return s.applyBackup(ctx)
}

// eraseOrders erases streams of the first segments. Consecutive requests concern different segments.
func eraseOrders(ctx context.Context, s *subject) error {
	var keys []string
	for i := range erasures {
		segment, order := i%touchedSegments, i/touchedSegments*rounds+s.round
		keys = append(keys, key(segment*ordersPerSegment+order))
	}
	if err := s.erase(ctx, "order", client.EraseOptions{}, keys...); err != nil {
		return err
	}
	return s.awaitBackup(ctx)
}

// watchCarts starts live queries, which run until the node stops.
func watchCarts(ctx context.Context, s *subject) error {
	for i := range s.size {
		q := client.Query{SQL: "select n from carts where key = ?", Params: []any{fmt.Sprint("watched", i)}}
		results := s.Watch(ctx, q)
		first := make(chan error, 1)
		go func() {
			for _, err := range results {
				select {
				case first <- err:
				default:
				}
			}
		}()
		if err := <-first; err != nil {
			return err
		}
	}
	return nil
}

func changeUnwatched(ctx context.Context, s *subject) error { return s.useCart(ctx, 1) }

func team(size int) client.Append {
	members := make([]string, size)
	for i := range members {
		members[i] = key(i)
	}
	list, _ := json.Marshal(members) // cannot fail for strings
	return saved("team", 0, `{"members":%s}`, list)
}

func storeTeam(ctx context.Context, s *subject) error {
	if _, err := s.Append(ctx, team(s.size)); err != nil {
		return err
	}
	return s.applyView(ctx, "members",
		"topic: team, split: data.members, history: true, keep_unchanged: true, columns: {member: item}")
}

func addMember(ctx context.Context, s *subject) error {
	size := s.size + s.round + 1
	if _, err := s.Append(ctx, team(size)); err != nil {
		return err
	}
	return expect(ctx, s.Client, size, "select count(*) from members_history")
}

func storeViews(ctx context.Context, s *subject) error {
	if _, err := s.Append(ctx, opened(0)); err != nil {
		return err
	}
	for i := range s.size {
		if err := s.applyView(ctx, key(i), accountFields); err != nil {
			return err
		}
	}
	return nil
}

func createView(ctx context.Context, s *subject) error {
	return s.applyView(ctx, "added", accountFields)
}

func setTimer(ctx context.Context, s *subject) error {
	stop, err := s.StartServing(ctx, service("1"))
	if err != nil {
		return err
	}
	defer stop()
	_, err = send(ctx, s.Client, key(0), deposit{RemindAfter: time.Duration(s.size) * time.Hour})
	return err
}

func listTimer(ctx context.Context, s *subject) error {
	within := time.Duration(s.size+1) * time.Hour
	list, err := s.Timers(ctx, client.TimerQuery{DueWithin: &within})
	if err == nil && len(list.Timers) != 1 {
		return fmt.Errorf("listed %d timers, want 1", len(list.Timers))
	}
	return err
}
