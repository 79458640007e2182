package node

import (
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// maxLabeledKinds limits how many entity kinds get their own label value. Each adds one or two dozen series.
	maxLabeledKinds = 100
	// otherKinds is the label value for all remaining kinds. These include kinds that never had a handler on this node,
	// because a client can send a command to any name.
	otherKinds = "(other)"
)

// perKindMetrics holds the metrics that are labeled by entity kind.
type perKindMetrics struct {
	commands, faults, opened *prometheus.CounterVec
	open                     *prometheus.GaugeVec

	named sync.Map // kind to *kindMetrics
	count atomic.Int32
	other *kindMetrics
}

// kindMetrics caches the label value and the counter that every command of one kind uses.
type kindMetrics struct {
	name string
	ok   prometheus.Counter
}

// init exports every series for otherKinds with a value of zero.
func (k *perKindMetrics) init() {
	k.other = k.register(otherKinds)
	for _, row := range errs.Table() {
		k.commands.WithLabelValues(otherKinds, string(row.Code))
	}
}

func (k *perKindMetrics) register(kind string) *kindMetrics {
	k.faults.WithLabelValues(kind, "result")
	k.faults.WithLabelValues(kind, "failure")
	k.faults.WithLabelValues(kind, "state")
	k.opened.WithLabelValues(kind)
	k.open.WithLabelValues(kind)
	return &kindMetrics{kind, k.commands.WithLabelValues(kind, "ok")}
}

// lookup returns the metrics of an entity kind, or the shared otherKinds metrics if it has none of its own.
func (k *perKindMetrics) lookup(kind string) *kindMetrics {
	if m, ok := k.named.Load(kind); ok {
		return m.(*kindMetrics)
	}
	return k.other
}

// served is like lookup, for a kind that has or had a handler on this node. It gives the kind its own label value
// unless maxLabeledKinds has been reached.
func (k *perKindMetrics) served(kind string) *kindMetrics {
	m := k.lookup(kind)
	if m != k.other || k.count.Load() >= maxLabeledKinds {
		return m
	}
	m = k.register(kind)
	if _, known := k.named.LoadOrStore(kind, m); !known {
		k.count.Add(1)
	}
	return m
}

// executed counts the result of a command. It is on the hot path.
func (k *perKindMetrics) executed(kind string, err error) {
	if err == nil {
		k.served(kind).ok.Inc()
		return
	}
	k.commands.WithLabelValues(k.lookup(kind).name, string(errs.RowOf(errs.CodeOf(err)).Code)).Inc()
}

func (k *perKindMetrics) breaker(kind string, open bool) {
	name := k.served(kind).name
	if !open {
		k.open.WithLabelValues(name).Dec()
		return
	}
	k.opened.WithLabelValues(name).Inc()
	k.open.WithLabelValues(name).Inc()
}
