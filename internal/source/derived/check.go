package derived

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

const (
	// maxSampled is the number of recent events on which Check tests a mapping.
	maxSampled = 1000
	// sampleTimeout limits the duration of Check, because matching events may be rare.
	sampleTimeout = 3 * time.Second
	// maxExampleBytes limits the length of the payload shown in an example.
	maxExampleBytes = 100
)

// dryRun collects the results of applying a mapping to existing events.
type dryRun struct {
	*mapping
	read, produced int
	example        string   // the result of the most recent event that produced one
	unread         []string // errors of the shards that could not be read
	failures
}

// Check tests the mapping on recent events without writing anything. A shard that is currently unreadable causes a
// note, not an error.
func (o *connector) Check(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	t := &dryRun{mapping: o.mapping}
	for _, shard := range o.shards(o.spec.Patterns()) {
		err := t.shard(ctx, o, shard)
		if errs.AsPanic(err) != nil {
			return nil, err
		}
		if err != nil && ctx.Err() == nil {
			t.unread = append(t.unread, fmt.Sprintf("cannot sample the events of shard %d: %s", shard, err))
		}
	}
	return append(t.notes(), t.unread...), nil
}

func (t *dryRun) shard(ctx context.Context, o *connector, shard uint32) error {
	spec := o.readSpec(o.spec.Patterns(), shard)
	spec.From, spec.Backwards, spec.Limit = event.Point{Kind: event.End}, true, maxSampled
	for e, err := range logscan.Events(ctx, o.readShard(shard), spec) {
		if err != nil || t.read == maxSampled {
			return err
		}
		if err := t.event(ctx, e.Encoded, &e.View); err != nil {
			return err
		}
	}
	return nil
}

func (t *dryRun) event(ctx context.Context, recorded []byte, v *eventwire.View) error {
	if !t.selects(v) {
		return nil
	}
	t.read++
	r, err := t.derive(ctx, recorded, v, "trial")
	if err != nil {
		return err
	}
	t.produced += len(r.events) - int(r.refused.events)
	for i := range r.events {
		if e := &r.events[i]; t.example == "" && e.Type != tabledef.ChangeRefused {
			t.example = formatExample(e)
		}
	}
	for _, f := range []*failureCount{&r.refused, &r.missingField} {
		f.lastErr = fmt.Sprintf("%s at offset %d: %s", v.Type, v.Offset, sensitive.Reveal(f.lastErr)) // like the example, for an admin
	}
	r.add(t.failures) // keeps the most recent event's reasons, since events are read backwards
	t.failures = r.failures
	return nil
}

func formatExample(e *source.Event) string {
	data := strings.Join(strings.Fields(string(e.Data)), " ")
	if len(data) > maxExampleBytes {
		data = strings.ToValidUTF8(data[:maxExampleBytes], "") + "…"
	}
	return fmt.Sprintf("%s/%s %s %s", e.Topic, e.Key, e.Type, data)
}

func (t *dryRun) notes() []string {
	if t.read == 0 {
		return nil
	}
	all := []string{fmt.Sprintf("tested on the latest events (%d): produces %d", t.read, t.produced)}
	if t.example != "" {
		all[0] += ", such as " + t.example
	}
	if f := &t.refused; f.events > 0 {
		all = append(all, fmt.Sprintf("events that fail the mapping (%d) produce an event of type %s, for example %s", f.events, tabledef.ChangeRefused, f.lastErr))
	}
	if f := &t.missingField; f.events > 0 {
		all = append(all, fmt.Sprintf(
			"events that lack a field used by where or split (%d) are skipped, for example %s", f.events, f.lastErr))
	}
	return all
}
