package system

import (
	"context"
	"errors"
	"sync"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/system/model"
	"github.com/gesta-db/gesta/test/testcluster"
)

const ratingByKey = "select note, stars from ratings where key = ?"

func (s *system) ratingRows(key string) []string {
	if r, exists := s.model.Ratings()[key]; exists {
		return []string{row(noteText(r.Note), r.Stars)}
	}
	return nil
}

// liveLookup is a live query by key that lasts as long as the application runs.
type liveLookup struct {
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu   sync.Mutex
	rows []string
	err  error
}

func (s *system) followRating(key string) *liveLookup {
	ctx, cancel := context.WithCancel(s.t.Context())
	l := &liveLookup{cancel: cancel, err: errors.New("the live query has no result yet")}
	results := s.shop.Watch(ctx, client.Query{SQL: ratingByKey, Params: []any{key}})
	l.running.Go(func() {
		for result, err := range results {
			l.record(result, err)
		}
	})
	return l
}

func (l *liveLookup) record(result *client.QueryResult, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rows, l.err = nil, err
	if err != nil {
		return
	}
	for _, values := range result.Rows {
		l.rows = append(l.rows, row(values...))
	}
}

func (s *system) stopLiveLookup() {
	if s.live != nil {
		s.live.cancel()
		s.live.running.Wait()
		s.live = nil
	}
}

func (s *system) checkLiveLookup() error {
	key := reviewKeys[0]
	if s.live == nil {
		s.live = s.followRating(key)
	}
	s.live.mu.Lock()
	defer s.live.mu.Unlock()
	return errors.Join(s.live.err, compare("the live rating of "+key, s.live.rows, s.ratingRows(key)))
}

// pausable wraps a node's views, so that they do not advance while s.pausedViews names the node.
func (s *system) pausable(start node.ViewEngine) node.ViewEngine {
	return func(h *node.ViewHost) (node.ViewService, error) {
		checkSpace := h.CheckSpace
		h.CheckSpace = func() error {
			if s.pausedViews.Load() == h.Node {
				return errs.New(errs.NoSpace, "the test has paused the views")
			}
			return checkSpace()
		}
		return start(h)
	}
}

// joinAndLookUp adds an empty node, and checks its answers before it has built its views.
func (s *system) joinAndLookUp(name string) {
	s.pausedViews.Store(name)
	defer s.pausedViews.Store("")
	s.join(name)
	s.report("forwarded queries", s.checkLookups(s.cluster.Node(name)))
}

func (s *system) checkLookups(n *testcluster.Node) (err error) {
	readers := []*client.Client{s.connect(s.shopToken, n)}
	if s.model.AnalystMayQuery {
		readers = append(readers, s.connect(s.analystToken, n))
	}
	for _, key := range reviewKeys {
		err = errors.Join(err, s.checkQuery(readers, client.Query{SQL: ratingByKey, Params: []any{key}}, s.ratingRows(key)))
	}
	return err
}

// detailVersions returns the history of the view details, in which an address has one version while it is unchanged.
func (s *system) detailVersions() (rows []string) {
	for key, stream := range s.model.Streams[model.Customers] {
		email := ""
		for _, e := range stream.Events {
			switch e.Type {
			case "Closed":
				email = ""
			case "Registered":
				rows = append(rows, row(key, noteText(e.Step)))
				if e.Email != email {
					rows = append(rows, row(key, e.Email))
				}
				email = e.Email
			}
		}
	}
	return rows
}
