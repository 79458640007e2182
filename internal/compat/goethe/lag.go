package goethe

import (
	"context"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/gateway"
)

// maxConsumers limits the consumers reported per scrape.
const maxConsumers = 1000

var lagDesc = prometheus.NewDesc("goethe_api_consumer_lag", "Number of events in the topic that the consumer has not acknowledged.", []string{"consumer", "topic"}, nil)

// lagCollector computes consumer lag at scrape time for every consumer with a cursor, on any node. It omits consumers
// whose cursor names are hashed because of their length.
type lagCollector struct {
	gw atomic.Pointer[gateway.Gateway] // nil until the node is serving

	mu    longlock.Mutex
	known map[string]cursorRevision // by cursor name
}

// cursorRevision caches the revision that corresponds to a cursor position.
type cursorRevision struct {
	at       string
	revision uint64
}

func (l *lagCollector) gateway() *gateway.Gateway { return l.gw.Load() }

// Describe implements prometheus.Collector.
func (l *lagCollector) Describe(to chan<- *prometheus.Desc) { to <- lagDesc }

// Collect reports the lag of each consumer.
func (l *lagCollector) Collect(to chan<- prometheus.Metric) {
	g := l.gateway()
	if g == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout/2)
	defer cancel()
	all, err := gestav1.NewCursorsClient(g.AdminConn(internalCaller())).ListCursors(ctx, &gestav1.ListCursorsRequest{Prefix: cursorPrefix, Limit: maxConsumers})
	if err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	next, heads := map[string]cursorRevision{}, map[string]uint64{}
	for _, c := range all.GetCursors() {
		consumer, topic, ok := parseCursorName(c.GetName())
		if !ok {
			continue
		}
		r := l.known[c.GetName()]
		if r.at != c.GetPosition() {
			if r = (cursorRevision{c.GetPosition(), revisionAt(ctx, g, topic, c.GetPosition())}); r.revision == 0 {
				continue
			}
		}
		head, seen := heads[topic]
		if !seen {
			name, key := streamOf(topic)
			h, _, err := g.Head(ctx, internalCaller(), []byte(name), []byte(key))
			if err != nil {
				continue
			}
			head = h.Revision
			heads[topic] = head
		}
		next[c.GetName()] = r
		to <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, float64(max(head, r.revision)-r.revision), consumer, topic)
	}
	l.known = next
}

// revisionAt returns the revision of the event before a position, or 0 if it cannot be read.
func revisionAt(ctx context.Context, g *gateway.Gateway, topic, token string) uint64 {
	at, err := position.Parse(token)
	if err != nil || at.Offset == 0 {
		return 0
	}
	at.Offset--
	name, key := streamOf(topic)
	e, err := logscan.First(ctx, g.ReadAs(internalCaller(), 0), event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(name), Key: []byte(key), From: after(at), Stale: true,
	})
	if err != nil || e == nil {
		return 0
	}
	return e.Revision
}
