package source

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
)

// BenchmarkBuild builds commits of the maximum size, with each event in a different stream.
func BenchmarkBuild(b *testing.B) {
	lim := limits.Default()
	build := newCommitBuilder("clicks", "clicks", "clicks", &lim, "me")
	w := &Write{Patch: []byte("{}")}
	data := make([]byte, 256)
	for i := range lim.CommitEvents - 1 {
		w.Events = append(w.Events, Event{
			Topic: "clicks", Key: fmt.Sprint("customer-", i*7919%100_000), ID: fmt.Sprint("8ZQbVb1ASqqYcM4ZcQ3Jzg/1/", i), Type: "Clicked", Data: data, Time: time.Unix(1e9, 0),
			ContentType: contentTypeJSON, ExtraMetadata: []Pair{{Name: "kafka_offset", Value: strconv.Itoa(i)}, {Name: "kafka_partition", Value: "1"}},
		})
	}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := build.build(w); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(w.Events)), "ns/event")
}

// BenchmarkTransaction passes single-row transactions through the core, with and without coverage.
func BenchmarkTransaction(b *testing.B) {
	for name, settings := range map[string]Settings{"plain": {}, "recording": {SourceID: "id"}} {
		b.Run(name, func(b *testing.B) {
			lim, now := limits.Default(), time.Now()
			build, core := newCommitBuilder("id", "shop", "shop", &lim, "me"), NewCore(settings, "me")
			core.Loaded(now, storedCheckpoint{at: document{}}, nil)
			core.Next(now)
			core.Opened(now, nil)
			if core.recorder != nil {
				core.Describe(&coverageSim{})
			}
			batch := Batch{
				Events: []Event{{Topic: "items", Key: "1", Type: "RowUpdated", Data: make([]byte, 256)}},
				Patch:  []byte(`{"at":"16/B374D848"}`),
			}
			b.ReportAllocs()
			for b.Loop() {
				batch.Number++
				core.Received(now, batch)
				w := core.Next(now).Write[0]
				_, err := build.build(w)
				core.WriteDone(now, w, err)
			}
		})
	}
}
