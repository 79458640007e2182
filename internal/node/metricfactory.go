package node

import (
	"cmp"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// metricDoc describes a metric for docs/reference/metrics.md.
type metricDoc struct {
	Name, Kind, Help string
	Labels           []string
}

// unit returns the unit implied by the metric's name.
func (d metricDoc) unit() string {
	name := strings.TrimSuffix(d.Name, "_total")
	for _, unit := range []string{"seconds", "bytes", "events", "entries", "segments"} {
		if strings.HasSuffix(name, "_"+unit) {
			return unit
		}
	}
	return "number"
}

// metricFactory creates and registers metrics, and records their descriptions so that the reference page can be
// generated from the code.
type metricFactory struct {
	registerer prometheus.Registerer
	docs       []metricDoc
}

func add[C prometheus.Collector](d *metricFactory, doc metricDoc, c C) C {
	d.docs = append(d.docs, doc)
	d.registerer.MustRegister(c)
	return c
}

func (f *metricFactory) counter(name, help string) prometheus.Counter {
	return add(f, metricDoc{name, "counter", help, nil}, prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help}))
}

func (f *metricFactory) counterVec(name, help string, labels ...string) *prometheus.CounterVec {
	return add(f, metricDoc{name, "counter", help, labels}, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels))
}

func (f *metricFactory) gauge(name, help string) prometheus.Gauge {
	return add(f, metricDoc{name, "gauge", help, nil}, prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help}))
}

func (f *metricFactory) gaugeVec(name, help string, labels ...string) *prometheus.GaugeVec {
	return add(f, metricDoc{name, "gauge", help, labels}, prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels))
}

func (f *metricFactory) gaugeFunc(name, help string, read func() float64) {
	add(f, metricDoc{name, "gauge", help, nil}, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, read))
}

// histogram creates, registers and documents a histogram.
func (f *metricFactory) histogram(name, help string, buckets []float64) prometheus.Histogram {
	return add(f, metricDoc{name, "histogram", help, nil}, prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}))
}

func (f *metricFactory) counterFunc(name, help string, read func() float64) {
	add(f, metricDoc{name, "counter", help, nil}, prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, read))
}

// group registers metrics that are collected together from one snapshot. Each is a gauge unless its Kind is "counter".
// On every scrape, read calls emit for each value, with the metric's index in docs and its label values. The set of
// label values may change between scrapes.
func (f *metricFactory) group(docs []metricDoc, read func(emit func(doc int, value float64, labels ...string))) {
	g := &metricGroup{read: read}
	for _, doc := range docs {
		doc.Kind = cmp.Or(doc.Kind, "gauge")
		kind := prometheus.GaugeValue
		if doc.Kind == "counter" {
			kind = prometheus.CounterValue
		}
		g.kinds = append(g.kinds, kind)
		g.descs = append(g.descs, prometheus.NewDesc(doc.Name, doc.Help, doc.Labels, nil))
		f.docs = append(f.docs, doc)
	}
	f.registerer.MustRegister(g)
}

// metricGroup is a prometheus.Collector for metrics that are collected together.
type metricGroup struct {
	descs []*prometheus.Desc
	kinds []prometheus.ValueType
	read  func(emit func(doc int, value float64, labels ...string))
}

// Describe implements prometheus.Collector.
func (g *metricGroup) Describe(to chan<- *prometheus.Desc) {
	for _, desc := range g.descs {
		to <- desc
	}
}

// Collect implements prometheus.Collector.
func (g *metricGroup) Collect(to chan<- prometheus.Metric) {
	g.read(func(doc int, value float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(g.descs[doc], g.kinds[doc], value, labels...)
	})
}
