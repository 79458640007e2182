//go:build unix

package brokers

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/client"
)

// streams maps each key to its event data, in order.
type streams map[string][]string

// difference describes one key whose events differ, or returns "" if there is none.
func (s streams) difference(other streams) string {
	for _, from := range []streams{s, other} {
		for key := range from {
			if !slices.Equal(s[key], other[key]) {
				return fmt.Sprintf("%s is %.2000q, and %.2000q", key, s[key], other[key])
			}
		}
	}
	return ""
}

// compare checks the log against Kafka, and both against the results that clients received.
func (w *world) compare(said *ledger) {
	w.t.Helper()
	truth := w.records("payments")
	w.becomes("the log", truth, func() streams { return w.events("payments") })
	w.becomes("the copy in Kafka", truth, func() streams { return w.records("copies") })
	w.becomes("what came back from there", truth, func() streams { return w.events("back") })
	for _, one := range said.all {
		key, data := one.append.Key, string(one.append.Events[0].Data)
		at := slices.Index(truth[key], data) + 1
		switch {
		case one.err != nil && at > 0:
			w.t.Errorf("%s is in Kafka at revision %d of %s, and its caller was told: %v", data, at, key, one.err)
		case one.err != nil:
		case one.result.Streams[0].FirstRevision != uint64(at):
			w.t.Errorf("%s is in Kafka at revision %d of %s, and its caller was told %d", data, at, key, one.result.Streams[0].FirstRevision)
		case one.result.Overtaken == one.met(at):
			w.t.Errorf("%s expected %s and has revision %d, overtaken: %t", data, one.append.Expect, at, one.result.Overtaken)
		case slices.Contains(truth[key][at:], data):
			w.t.Errorf("%s is in Kafka more than once", data)
		}
	}
}

// awaitEqual waits until read returns the expected streams.
func (w *world) becomes(what string, want streams, read func() streams) {
	w.t.Helper()
	for began := time.Now(); ; pause(w.t.Context(), 200*time.Millisecond) {
		different := want.difference(read())
		if different == "" {
			w.t.Logf("%s has everything after %s", what, time.Since(began).Round(time.Millisecond))
			return
		}
		if time.Since(began) > patience {
			w.t.Fatalf("%s is not what Kafka has: %s", what, different)
		}
	}
}

// records returns the committed records of a Kafka topic.
func (w *world) records(topic string) streams {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	c := w.kafka(kgo.ConsumeTopics(topic))
	defer c.Close()
	ends, err := kadm.NewClient(c).ListEndOffsets(ctx, topic)
	must(w.t, err)
	must(w.t, ends.Error())
	left := map[int32]int64{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			left[o.Partition] = o.Offset
		}
	})
	all := streams{}
	for len(left) > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			w.t.Fatalf("%v; %s has partitions that are not read yet: %v", err, topic, left)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				all[string(r.Key)] = append(all[string(r.Key)], string(r.Value))
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		})
	}
	return all
}

// events returns the events of a Gesta topic, and checks that revisions are consecutive from 1.
func (w *world) events(topic string) streams {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	all := streams{}
	for e, err := range w.client.Read(ctx, client.TopicScope(topic), client.ReadOptions{}).All() {
		if client.CodeOf(err) == client.CodeNotFound {
			return all
		}
		must(w.t, err)
		if all[e.Key] = append(all[e.Key], string(e.Data)); e.Revision != uint64(len(all[e.Key])) {
			w.t.Fatalf("event %d of %s has revision %d", len(all[e.Key]), e.Key, e.Revision)
		}
	}
	return all
}
