package kafkatest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/connector/kafka"
)

// pair is the state of one producer on both the simulated and the real cluster.
type pair struct {
	simulated, real Owner
	next            map[kafka.Partition]int32
}

// TestMatchesRealBroker sends the same requests to Brokers and to a real broker, from current and fenced producers with
// both protocols. The responses and the committed records must be identical.
func TestMatchesRealBroker(t *testing.T) {
	r := startReal(t)
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r.t = t
			name := fmt.Sprint("t", seed)
			r.create(name)
			compare(t, r, name, rand.New(rand.NewPCG(seed, 1)))
		})
	}
	for _, old := range []bool{true, false} {
		t.Run(fmt.Sprint("too long, old ", old), func(t *testing.T) {
			r.t = t
			name := fmt.Sprint("long", old)
			r.create(name)
			expire(t, r, name, old)
		})
	}
}

// expire compares the behavior after a transaction timeout.
func expire(t *testing.T, r *realBroker, name string, old bool) {
	b, p := NewBrokers(map[string]int32{name: 2}), kafka.Partition{Topic: name}
	here, err := b.Acquire(name)
	there, other := r.acquire(name, time.Second)
	same(t, "take", err, other)
	here.LegacyProtocol, there.LegacyProtocol = old, old
	if old {
		same(t, "add", b.Add(here, p), r.add(there, p))
	}
	_, err = b.Produce(here, p, 0, []Record{{}})
	_, other = r.produce(there, p, 0, "")
	same(t, "produce", err, other)
	b.Expire(name)
	b.Settle()
	r.settle(name)
	_, err = b.Produce(here, p, 1, []Record{{}})
	_, other = r.produce(there, p, 1, "")
	same(t, "produce more", err, other)
	for _, commit := range []bool{true, false} {
		_, err = b.end(here, commit)
		_, other = r.end(there, commit)
		same(t, fmt.Sprint("end, commit ", commit), err, other)
	}
	here, err = b.Acquire(name)
	there, other = r.acquire(name, time.Second)
	if same(t, "take again", err, other); here.Epoch != there.Epoch {
		t.Errorf("got epoch %d; the real broker returned %d", here.Epoch, there.Epoch)
	}
}

func compare(t *testing.T, r *realBroker, name string, random *rand.Rand) {
	b := NewBrokers(map[string]int32{name: 2})
	parts := []kafka.Partition{{Topic: name}, {Topic: name, Number: 1}}
	var holders []*pair
	newest := map[string]*pair{}
	take := func(old bool) {
		id := fmt.Sprint(name, "-", random.IntN(2))
		here, err := b.Acquire(id)
		for errors.Is(err, kerr.ConcurrentTransactions) {
			b.Settle()
			here, err = b.Acquire(id)
		}
		there, other := r.acquire(id, time.Minute)
		same(t, "take "+id, err, other)
		if here.Epoch != there.Epoch {
			t.Fatalf("%s is taken with epoch %d, and from the real broker with %d", id, here.Epoch, there.Epoch)
		}
		here.LegacyProtocol, there.LegacyProtocol = old, old
		newest[id] = &pair{here, there, map[kafka.Partition]int32{}}
		holders = append(holders, newest[id])
	}
	take(false)
	for range 60 {
		h, p := holders[max(0, len(holders)-1-random.IntN(3))], parts[random.IntN(2)]
		description := fmt.Sprintf("%s, epoch %d, old %t, ", h.simulated.ID, h.simulated.Epoch, h.simulated.LegacyProtocol)
		switch chance := random.IntN(10); {
		case chance == 0:
			take(random.IntN(2) == 0)
		case chance < 6:
			if h.simulated.LegacyProtocol {
				same(t, description+"adds", b.Add(h.simulated, p), r.add(h.real, p))
			}
			value := fmt.Sprint(random.Uint32())
			for range 1 + random.IntN(5)/4 { // sometimes sent twice
				here, err := b.Produce(h.simulated, p, h.next[p], []Record{{Value: []byte(value)}})
				there, other := r.produce(h.real, p, h.next[p], value)
				same(t, fmt.Sprintf("%sproduces number %d in %d", description, h.next[p], p.Number), err, other)
				if err == nil && here != there {
					t.Fatalf("%sproduces: offset %d, and %d on the real broker", description, here, there)
				}
			}
			h.next[p]++
		default:
			commit := random.IntN(3) > 0
			here, err := b.end(h.simulated, commit)
			there, other := r.end(h.real, commit)
			same(t, fmt.Sprintf("%sends, commit %t", description, commit), err, other)
			if err == nil {
				r.settle(h.simulated.ID)
			}
			if here.Epoch != there.Epoch {
				t.Fatalf("%sgets epoch %d, and %d from the real broker", description, here.Epoch, there.Epoch)
			}
			// otherwise, the response is lost
			if !h.simulated.LegacyProtocol && err == nil && newest[h.simulated.ID] == h && random.IntN(5) > 0 {
				h.simulated, h.real = here, there
				clear(h.next)
			}
		}
		b.Settle()
	}
	for i := range 2 { // aborts open transactions
		holders = holders[:0]
		for len(holders) == 0 || holders[0].simulated.ID != fmt.Sprint(name, "-", i) {
			holders = holders[:0]
			take(false)
		}
	}
	for _, p := range parts {
		if stable, end := r.ends(p); stable != b.Stable(p) || end != b.End(p) {
			t.Errorf("%v is stable up to %d of %d, and on the real broker up to %d of %d", p, b.Stable(p), b.End(p), stable, end)
		}
		var here []string
		b.Committed(p, 0, b.End(p), func(offset int64, r *Record) {
			here = append(here, line(offset, r.Epoch, r.Marker, string(r.Value)))
		})
		if there := r.read(p, b.End(p)); !slices.Equal(here, there) {
			t.Errorf("%v has\n%q\nand on the real broker\n%q", p, here, there)
		}
	}
}

func same(t *testing.T, description string, here, there error) {
	t.Helper()
	t.Logf("%s: %v", description, here)
	if !errors.Is(here, there) && !errors.Is(there, here) {
		t.Fatalf("%s: %v, and the real broker answers %v", description, here, there)
	}
}
