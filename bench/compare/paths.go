package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

// path is one workload. Its result is always a rate, so higher is better.
type path struct {
	name, unit string
	nodes      int
	measure    func(*target) (float64, error)
}

// A sample should take about 1.3 s on average, so that the initial rounds leave time for further ones.
var paths = []path{
	{"append-1-caller", "events/s", 1, appends("--concurrency 1")},
	{"append-256-callers", "events/s", 1, appends("--concurrency 256")},
	{"append-batch", "events/s", 1, appends("--batch 100 --no-verify")},
	{"append-schema", "events/s", 1, schemaAppends},
	{"append-3-nodes", "events/s", 3, appends("--concurrency 256")},
	{"read-shard", "events/s", 1, shardReads},
	{"read-filtered", "events/s", 1, filteredReads},
	{"read-stream", "streams/s", 1, streamReads},
	{"command", "commands/s", 1, commands("--entities 1000")},
	{"command-cold", "commands/s", 1, coldCommands},
	{"past-state", "states/s", 1, pastStates},
	{"subscription", "events/s", 1, deliveries},
	{"derived-topic", "events/s", 1, derivedEvents},
	{"view-build", "rows/s", 1, viewBuilds},
	{"lookup-key", "queries/s", 1, lookups("key", 1, 64)},
	{"lookup-index", "queries/s", 1, lookups("member", loansPerMember, 64)},
	{"lookup-3-nodes", "queries/s", 3, lookups("key", 1, 64)},
	{"lookup-3-nodes-1-caller", "queries/s", 3, lookups("key", 1, 1)},
}

// size returns a workload size, reduced in short mode.
func (t *target) size(n int) int {
	if t.short {
		return n / 5
	}
	return n
}

// timing holds the flags of a workload that runs for a fixed time.
const timing = "--warmup 200ms --duration 700ms"

// gesta runs a command against the target. The formatted command line is split at whitespace.
func (t *target) gesta(format string, args ...any) (string, error) {
	line := append(strings.Fields(fmt.Sprintf(format, args...)), "--addr", strings.Join(t.addrs, ","), "--output", "json")
	return output(t.ctx, t.dir, t.binary, line...)
}

// benchResult holds the fields of `gesta bench` results that the paths use.
type benchResult struct {
	Events   float64 `json:"events_per_second"`
	Commands float64 `json:"commands_per_second"`
	Streams  float64 `json:"streams_per_second"`
}

// bench runs `gesta bench` and decodes its result. The command fails if it cannot verify its work.
func (t *target) bench(result any, format string, args ...any) error {
	out, err := t.gesta("bench "+format, args...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), result)
}

func (t *target) rates(format string, args ...any) (r benchResult, err error) {
	err = t.bench(&r, format, args...)
	return r, err
}

func (t *target) write(name, content string) error {
	return os.WriteFile(filepath.Join(t.dir, name), []byte(content), 0o644)
}

func (t *target) apply(resources string) error {
	if err := t.write("resources.yaml", resources); err != nil {
		return err
	}
	_, err := t.gesta("apply resources.yaml")
	return err
}

// fill writes streams of 10 events each and returns their topic.
func (t *target) fill(streams int) (topic string, err error) {
	_, err = t.rates("load --streams %d --events 10 --size 256 --duration 10ms", streams)
	return fmt.Sprintf("bench-load-%d-10-256", streams), err
}

func appends(flags string) func(*target) (float64, error) {
	return func(t *target) (float64, error) {
		r, err := t.rates("append %s %s", flags, timing)
		return r.Events, err
	}
}

const orderSchema = `kind: topic
name: bench
---
kind: schema
name: bench
topic: bench
type: Benched
mode: enforce
versions:
  0:
    json:
      type: object
      required: [buyer, total, items]
      properties:
        buyer: {type: string, maxLength: 100}
        total: {type: number, minimum: 0}
        at: {type: string, format: date-time}
        items: {type: array, items: {type: object, required: [sku], properties: {sku: {type: string}, n: {type: integer}}}}
`

const order = `{"buyer":"customer-4711","total":129.5,"at":"2026-01-02T03:04:05Z","items":[` +
	`{"sku":"article-0001","n":1},{"sku":"article-0002","n":2},{"sku":"article-0003","n":3},{"sku":"article-0004","n":4}]}`

func schemaAppends(t *target) (float64, error) {
	if err := t.apply(orderSchema); err != nil {
		return 0, err
	}
	if err := t.write("order.json", order); err != nil {
		return 0, err
	}
	return appends("--concurrency 256 --payload order.json")(t)
}

// shardReads returns the median of several reads, because a single one takes only a moment.
func shardReads(t *target) (float64, error) {
	if _, err := t.fill(t.size(15_000)); err != nil {
		return 0, err
	}
	var rates []float64
	for range 3 {
		r, err := t.rates("read")
		if err != nil {
			return 0, err
		}
		rates = append(rates, r.Events)
	}
	return median(rates), nil
}

// filteredReads returns the combined rate of reading by type and by tag.
func filteredReads(t *target) (float64, error) {
	var r struct {
		Type, Tag struct {
			Events  float64
			Seconds []float64
		}
	}
	if err := t.bench(&r, "filter --events %d --topics 20 --rounds 5", t.size(50_000)); err != nil {
		return 0, err
	}
	return (r.Type.Events + r.Tag.Events) / (median(r.Type.Seconds) + median(r.Tag.Seconds)), nil
}

func streamReads(t *target) (float64, error) {
	r, err := t.rates("load --streams %d --duration 600ms", t.size(10_000))
	return r.Streams, err
}

func commands(flags string) func(*target) (float64, error) {
	return func(t *target) (float64, error) {
		r, err := t.rates("execute --no-appends %s %s", flags, timing)
		return r.Commands, err
	}
}

// coldCommands sends each command to an entity that is not in memory.
func coldCommands(t *target) (float64, error) {
	return commands(fmt.Sprintf("--once --entities %d", t.size(15_000)))(t)
}

// pastStates reads random revisions of streams that are 50 snapshot intervals long.
func pastStates(t *target) (float64, error) {
	return commands(fmt.Sprintf("--cold %d --entities 2", t.size(5000)))(t)
}

func deliveries(t *target) (float64, error) {
	r, err := t.rates("consume --streams %d --singles 1", t.size(4000))
	return r.Events, err
}

// derivedEvents measures how fast a new derived topic catches up with its source. `gesta bench` has no such workload.
func derivedEvents(t *target) (float64, error) {
	streams := t.size(10_000)
	source, err := t.fill(streams)
	if err != nil {
		return 0, err
	}
	c, err := client.New(client.Options{Addrs: t.addrs})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	name, began := fmt.Sprint("derived-", t.samples), time.Now()
	if err := t.apply(fmt.Sprintf("kind: source\nname: %s\ntopic: %[1]s\nevents:\n  topic: %s\n  type: Derived\n", name, source)); err != nil {
		return 0, err
	}
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for want := uint64(10 * streams); ; <-poll.C {
		topic, err := c.Topic(t.ctx, name)
		switch {
		case err != nil && client.CodeOf(err) != client.CodeNotFound:
			return 0, fmt.Errorf("waiting for the derived topic: %w", err)
		case topic.Events > want:
			return 0, fmt.Errorf("the derived topic has %d events, but its source has %d", topic.Events, want)
		case topic.Events == want:
			return float64(want) / time.Since(began).Seconds(), nil
		}
	}
}
