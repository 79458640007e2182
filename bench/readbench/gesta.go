package main

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
)

// topicLog is the topic in Gesta.
type topicLog struct {
	client *client.Client
	topic  string
}

func (l *topicLog) read(ctx context.Context, _ int, key string, got func(revision uint64)) error {
	for e, err := range l.client.Read(ctx, client.StreamScope(l.topic, key), client.ReadOptions{}).All() {
		if err != nil {
			return err
		}
		got(e.Revision)
	}
	return nil
}

// all yields the topic's events in log order. Each is valid until the next.
func (l *topicLog) all(ctx context.Context) iter.Seq2[*client.Recorded, error] {
	return l.client.Read(ctx, client.TopicScope(l.topic), client.ReadOptions{Reuse: true}).All()
}

// warm reads the topic into the page cache.
func (l *topicLog) warm(ctx context.Context) error {
	for _, err := range l.all(ctx) {
		if err != nil {
			return err
		}
	}
	return nil
}

// streamsOfLength returns the keys of the streams that have exactly n events, and the number of events in the topic.
func (l *topicLog) streamsOfLength(ctx context.Context, n uint64) (keys []string, events int, err error) {
	found := map[string]bool{}
	for e, err := range l.all(ctx) {
		if err != nil {
			return nil, 0, err
		}
		switch events++; e.Revision {
		case n:
			found[strings.Clone(e.Key)] = true
		case n + 1:
			delete(found, e.Key)
		}
	}
	return slices.Collect(maps.Keys(found)), events, nil
}
