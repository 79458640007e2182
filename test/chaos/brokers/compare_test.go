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
func (w *testbed) compare(appends *history) {
	w.t.Helper()
	want := w.records("payments")
	w.awaitEqual("the log", want, func() streams { return w.events("payments") })
	w.awaitEqual("the copy in Kafka", want, func() streams { return w.records("copies") })
	w.awaitEqual("the topic ingested from the copy", want, func() streams { return w.events("back") })
	for _, op := range appends.all {
		key, data := op.append.Key, string(op.append.Events[0].Data)
		at := slices.Index(want[key], data) + 1
		switch {
		case op.err != nil && at > 0:
			w.t.Errorf("%s is in Kafka at revision %d of %s, but the append failed: %v", data, at, key, op.err)
		case op.err != nil:
		case op.result.Streams[0].FirstRevision != uint64(at):
			w.t.Errorf("%s is in Kafka at revision %d of %s, but the append returned revision %d", data, at, key, op.result.Streams[0].FirstRevision)
		case op.result.Overtaken == op.expectationMet(at):
			w.t.Errorf("%s expected %s and has revision %d, overtaken: %t", data, op.append.Expect, at, op.result.Overtaken)
		case slices.Contains(want[key][at:], data):
			w.t.Errorf("%s is in Kafka more than once", data)
		}
	}
}

// awaitEqual waits until read returns the expected streams.
func (w *testbed) awaitEqual(what string, want streams, read func() streams) {
	w.t.Helper()
	for began := time.Now(); ; pause(w.t.Context(), 200*time.Millisecond) {
		different := want.difference(read())
		if different == "" {
			w.t.Logf("%s caught up after %s", what, time.Since(began).Round(time.Millisecond))
			return
		}
		if time.Since(began) > settleTimeout {
			w.t.Fatalf("%s differs from Kafka: %s", what, different)
		}
	}
}

// records returns the committed records of a Kafka topic.
func (w *testbed) records(topic string) streams {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), settleTimeout)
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
func (w *testbed) events(topic string) streams {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), settleTimeout)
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
