package kafka

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// growingTopic is a Fetcher over a topic to which records are added between any two calls.
type growingTopic struct {
	random    *rand.Rand
	unwritten []*kgo.Record
	logs      [][]*kgo.Record
	fetched   []int
	suspended []int32
}

func (g *growingTopic) write(n int) {
	n = min(n, len(g.unwritten))
	for _, r := range g.unwritten[:n] {
		g.logs[r.Partition] = append(g.logs[r.Partition], r)
	}
	g.unwritten = g.unwritten[n:]
}

func (g *growingTopic) Suspend(partitions []int32) { g.suspended = partitions }

// Next returns a few records of one partition, or io.EOF where a real Reader would wait forever.
func (g *growingTopic) Next(context.Context) ([]*kgo.Record, error) {
	for g.write(g.random.IntN(3)); ; g.write(1) {
		for _, p := range g.random.Perm(len(g.logs)) {
			if rest := g.logs[p][g.fetched[p]:]; len(rest) > 0 && !slices.Contains(g.suspended, int32(p)) {
				rest = rest[:1+g.random.IntN(min(len(rest), 4))]
				g.fetched[p] += len(rest)
				return rest, nil
			}
		}
		if len(g.unwritten) == 0 {
			return nil, io.EOF
		}
	}
}

func (g *growingTopic) list(context.Context) (map[int32]int64, error) {
	g.write(g.random.IntN(3))
	ends := map[int32]int64{}
	for p, log := range g.logs {
		ends[int32(p)] = int64(len(log))
	}
	return ends, nil
}

// However the records are fetched, a Merger returns them in the order in which they were written, with bounded memory.
func TestMergerReturnsTheWrittenOrder(t *testing.T) {
	const records, partitions = 300, 5
	value := make([]byte, 1<<20)
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		g := &growingTopic{random: random, logs: make([][]*kgo.Record, partitions), fetched: make([]int, partitions)}
		from, offsets := map[int32]Position{}, make([]int64, partitions)
		for p := range int32(partitions) {
			from[p] = Position{}
		}
		for i := range records {
			p := random.Int32N(1 + random.Int32N(partitions)) // some partitions are much busier than others
			g.unwritten = append(g.unwritten, &kgo.Record{Partition: p, Offset: offsets[p], Timestamp: time.UnixMilli(int64(i)), Value: value})
			offsets[p]++
		}
		want := g.unwritten
		g.write(random.IntN(records))
		var got []*kgo.Record
		for m := NewMerger(g, from, g.list); ; {
			some, err := m.Next(t.Context())
			if errors.Is(err, io.EOF) {
				break
			}
			if got = append(got, some...); m.bytes > maxMergeBytes+(partitions+1)*4*recordSize(want[0]) {
				t.Fatalf("seed %d: %d MiB are queued", seed, m.bytes>>20)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d: %d of %d records were returned, or they are in another order", seed, len(got), len(want))
		}
	}
}
