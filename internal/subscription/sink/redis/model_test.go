package redis

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

const modelLanes = 2

// model is what the server should hold: the keys, and how many events of each lane they reflect.
type model struct {
	json    bool
	keys    contents
	applied [modelLanes]int
}

func (m model) clone() model {
	keys := contents{}
	for key, fields := range m.keys {
		keys[key] = maps.Clone(fields)
	}
	m.keys = keys
	return m
}

func (m *model) apply(events []event) {
	for _, e := range events {
		key := "order:" + e[1]
		if e[0] == "" { // erased
			continue
		}
		if e[0] != "Set" {
			delete(m.keys, key)
			continue
		}
		var data map[string]json.RawMessage
		_ = json.Unmarshal([]byte(e[2]), &data)
		if m.keys[key] == nil {
			m.keys[key] = map[string]string{}
		}
		for name, value := range data {
			if m.keys[key][name] = string(value); !m.json && string(value) == "null" {
				delete(m.keys[key], name)
			}
		}
		if !m.json && len(m.keys[key]) == 0 {
			delete(m.keys, key)
		}
	}
}

// history drives a sink with random events and faults.
type history struct {
	*server
	random      *rand.Rand
	mapping     string
	sink        *Sink
	logs        [modelLanes][]event
	model       model
	saved       model // at the last SAVE
	formerRows  [modelLanes][]subscription.Row
	lastRebuild int
}

// TestModel compares the server with a model after each step of random histories with erasures, deposed workers,
// flushes, restarts, failovers to an earlier state, and rebuilds that are interrupted.
func TestModel(t *testing.T) {
	s := start(t, nil)
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := &history{server: &server{s.Redis, t, s.url}, random: rand.New(rand.NewPCG(seed, 1))}
			h.mapping = fmt.Sprintf(`"prefix": "order:", "delete": "type == 'Gone'", "format": %q, "columns": %s`,
				[]string{"hash", "json"}[seed%2], []string{`"data"`, `{"a": "data.a", "b": "data.b"}`}[seed/2%2])
			h.sink, h.model = open(t, s.url, h.mapping), model{json: seed%2 == 1}
			h.empty()
			for range 100 {
				h.step()
				h.expect(h.model.keys)
			}
			for lane := range modelLanes {
				h.deliver(lane, len(h.logs[lane]))
			}
			h.expect(h.refilled().keys)
		})
	}
}

func (h *history) step() {
	switch lane, n := h.random.IntN(modelLanes), h.random.IntN(100); {
	case n < 35:
		h.append(lane)
	case n < 75:
		h.deliver(lane, 1+h.random.IntN(12))
	case n < 85:
		h.commitAsDeposed(lane)
	case n < 90:
		h.do("SAVE")
		h.saved = h.model.clone()
	case n < 93:
		h.restart(true)
		h.model = h.saved.clone()
	case n < 94:
		h.restart(false)
		h.empty()
	case n < 97:
		h.empty()
	default:
		h.rebuild()
	}
}

func (h *history) empty() {
	h.do("FLUSHALL")
	h.do("SAVE")
	h.model = model{json: h.model.json, keys: contents{}}
	h.saved = h.model.clone()
}

func (h *history) restart(restore bool) {
	must(h.t, h.Restart(restore))
	h.sink.Close()
}

func (h *history) append(lane int) {
	for range 1 + h.random.IntN(5) {
		e := event{"Set", fmt.Sprint(lane, "-", h.random.IntN(5)), "{}"}
		switch h.random.IntN(10) {
		case 0:
			e[0] = "Gone"
		case 1:
			for i, earlier := range h.logs[lane] {
				if earlier[1] == e[1] {
					h.logs[lane][i] = event{}
				}
			}
			e[0] = "gesta.deleted"
		default:
			formats := []string{`{"a": %[1]d}`, `{"b": %[1]d}`, `{"a": %[1]d, "b": null}`, `{"a": null, "b": %[1]d}`, `{"a": %[1]d, "b": %[1]d}`}
			e[2] = fmt.Sprintf(formats[h.random.IntN(len(formats))], h.random.IntN(1000))
		}
		h.logs[lane] = append(h.logs[lane], e)
	}
}

// commit delivers the events of a lane's log from a row's position up to end.
func (h *history) commit(sink *Sink, id string, lane int, row subscription.Row, end int) error {
	var events []event
	for _, e := range h.logs[lane][offsetOf(h.t, row):end] {
		if e != (event{}) {
			events = append(events, e)
		}
	}
	at := subscription.Checkpoint{Position: position.Position{Shard: 1, History: 1, Offset: uint64(end)}}
	encoded := worker(h.t, sink, "encoder").Events(events...)
	return sink.Commit(h.t.Context(), subscription.Lane{Subscription: id, Shard: 1, Number: lane}, row, at.Encode(), encoded)
}

func offsetOf(t testing.TB, row subscription.Row) int {
	var at subscription.Checkpoint
	if len(row.Cursor) > 0 {
		must(t, at.Apply(row.Cursor))
	}
	return int(at.Position.Offset)
}

func (h *history) load(lane int) subscription.Row {
	row := sqlsinktest.NewWorker(h.t, h.sink, subscription.Lane{Subscription: "live", Shard: 1, Number: lane}).Row
	if got := offsetOf(h.t, row); got != h.model.applied[lane] {
		h.t.Fatalf("lane %d is at %d, want %d", lane, got, h.model.applied[lane])
	}
	return row
}

func (h *history) deliver(lane, count int) {
	row, from := h.load(lane), h.model.applied[lane]
	end := min(from+count, len(h.logs[lane]))
	must(h.t, h.commit(h.sink, "live", lane, row, end))
	h.formerRows[lane] = append(h.formerRows[lane], row)
	h.model.apply(h.logs[lane][from:end])
	h.model.applied[lane] = end
}

// commitAsDeposed tries each former row that is at another position, including those with the current counter.
func (h *history) commitAsDeposed(lane int) {
	for _, row := range h.formerRows[lane] {
		if offsetOf(h.t, row) != h.model.applied[lane] {
			wantConflict(h.t, h.commit(h.sink, "live", lane, row, len(h.logs[lane])))
		}
	}
}

// refilled returns the result of delivering the whole logs to an empty server.
func (h *history) refilled() model {
	m := model{json: h.model.json, keys: contents{}}
	for lane, log := range h.logs {
		m.apply(log)
		m.applied[lane] = len(log)
	}
	return m
}

// rebuild replaces the keys. Half of the time, the server restarts after the first step of the switch, which leaves the
// rest to a live lane.
func (h *history) rebuild() {
	h.lastRebuild++
	r := subscription.Replacement{Live: "live", Rebuilt: fmt.Sprint("new", h.lastRebuild), Lanes: modelLanes}
	shadow := shadowSink(h.t, h.url, h.mapping, r.Rebuilt)
	h.do("HSET order:stray a 1")
	for lane, log := range h.logs {
		must(h.t, h.commit(shadow, r.Rebuilt, lane, subscription.Row{}, len(log)))
	}
	if h.model = h.refilled(); h.random.IntN(2) == 0 {
		if done, err := shadow.Replace(h.t.Context(), r); !done || err != nil {
			h.t.Fatalf("%t, %v", done, err)
		}
		return
	}
	must(h.t, shadow.beginSwitch(h.t.Context(), &r))
	h.do("SAVE")
	h.restart(true)
	h.load(0)
	h.do("SAVE")
	h.saved = h.model.clone()
}
