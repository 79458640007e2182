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
