package redis

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/gesta-db/gesta/internal/subscription"
)

// BenchmarkHashes compares the sink with a plain client that pipelines one HSET per event to the same server, without a
// checkpoint. The client either decodes the events, or is given the values. The ratio metrics are the sink's throughput
// relative to each.
func BenchmarkHashes(b *testing.B) {
	s := start(b, nil)
	conn := s.dial()
	defer conn.Close()
	const batch, keys = 1000, 50_000
	sink := open(b, s.url, `"prefix": "order:", "columns": {"customer": "data.customer", "total": "data.total"}`)
	w, random := worker(b, sink, "s"), rand.New(rand.NewPCG(1, 2))
	type order struct {
		Customer string
		Total    json.Number
	}
	var events []subscription.Event
	var orders []order
	pipeline := func(prefix string, decode bool) error {
		for i, o := range orders {
			if decode {
				var decoded order
				if err := json.Unmarshal(events[i].Data(), &decoded); err != nil {
					return err
				}
				o = decoded
			}
			if err := conn.Send("HSET", prefix+string(events[i].View.Key), "customer", o.Customer, "total", string(o.Total)); err != nil {
				return err
			}
		}
		_, err := redigo.Ints(conn.Do(""))
		return err
	}
	turns := []func() error{
		func() error {
			defer func() { w.Row.Counter++ }()
			return sink.Commit(b.Context(), w.Lane, w.Row, nil, events)
		},
		func() error { return pipeline("decoded:", true) },
		func() error { return pipeline("given:", false) },
	}
	var took [3]time.Duration
	for round := 0; b.Loop(); round++ {
		events, orders = nil, nil
		for range batch {
			o := order{"c-1", json.Number(fmt.Sprint(random.IntN(100_000), ".50"))}
			data := fmt.Sprintf(`{"customer": %q, "total": %s, "items": [{"sku": "a", "n": 1}]}`, o.Customer, o.Total)
			events, orders = append(events, w.Events(event{"Placed", fmt.Sprint(random.IntN(keys)), data})...), append(orders, o)
		}
		for i := range turns { // rotate, since the first pays for the setup's garbage
			turn, begin := (i+round)%len(turns), time.Now()
			must(b, turns[turn]())
			took[turn] += time.Since(begin)
		}
	}
	b.ReportMetric(float64(b.N*batch)/took[0].Seconds(), "events/s")
	b.ReportMetric(took[1].Seconds()/took[0].Seconds(), "ratio-decoding")
	b.ReportMetric(took[2].Seconds()/took[0].Seconds(), "ratio-given")
}
