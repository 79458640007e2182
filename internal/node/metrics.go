package node

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// metrics holds the metrics served at /metrics. Counters and histograms are updated by the other packages' listener
// callbacks, and gauges are read on each scrape (see gauges.go). Labels have low cardinality: error codes and the first
// hundred entity kinds are used, but never other topics or keys.
type metrics struct {
	registry *prometheus.Registry
	metricFactory

	appends       map[errs.Code]prometheus.Counter
	appendCount   atomic.Uint64 // number of successful appends
	appendNanos   atomic.Int64  // their total duration
	appendedOK    prometheus.Counter
	appendEvents  prometheus.Counter
	appendBytes   prometheus.Counter
	appendSeconds prometheus.Histogram

	reads       prometheus.Counter
	readsFailed map[errs.Code]prometheus.Counter
	readsActive prometheus.Gauge
	readEvents  prometheus.Counter
	readBytes   prometheus.Counter
	readSeconds prometheus.Histogram

	topicsCreated, topicsDeleted prometheus.Counter
	rejected                     *prometheus.CounterVec

	syncSeconds, writeBytes, writeEntries prometheus.Histogram
	prepareSeconds                        prometheus.Histogram
	rolled, sealed, truncated, cuts       prometheus.Counter
	corruption                            prometheus.Counter
	poisoned                              prometheus.Gauge

	indexBuild, indexIngest prometheus.Histogram
	indexDiscarded          prometheus.Counter
	workerPanics            prometheus.Counter

	entity  entityMetrics
	cluster clusterMetrics
}

// Each bucket is twice as large as the previous one. Latencies range from 0.25 ms, about one fsync on a fast disk, to
// 16 s, which exceeds the request timeout. Sizes range from 1 KiB to 4 MiB, the largest commit.
var (
	latencyBuckets = prometheus.ExponentialBuckets(0.00025, 2, 17)
	byteBuckets    = prometheus.ExponentialBuckets(1024, 2, 13)
	countBuckets   = prometheus.ExponentialBuckets(1, 2, 13)
)

func newMetrics() *metrics {
	m := &metrics{registry: prometheus.NewRegistry()}
	m.metricFactory.registerer = m.registry
	m.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.gatewayMetrics()
	m.entityMetrics()
	m.logMetrics()
	m.indexMetrics()
	m.clusterMetrics()
	return m
}

func (m *metrics) gatewayMetrics() {
	calls := m.counterVec("gesta_appends_total", "Appends, by result: ok or an error code.", "code")
	m.appendedOK = calls.WithLabelValues("ok")
	m.appends = map[errs.Code]prometheus.Counter{}
	for _, row := range errs.Table() {
		m.appends[row.Code] = calls.WithLabelValues(string(row.Code))
	}
	m.appendEvents = m.counter("gesta_append_events_total", "Events in successful appends, including those of retries that were deduplicated and not stored again.")
	m.appendBytes = m.counter("gesta_append_bytes_total", "Stored size in bytes of the events in successful appends.")
	m.appendSeconds = m.histogram("gesta_append_seconds", "Append latency from arrival to result, in seconds.", latencyBuckets)
	m.reads = m.counter("gesta_reads_total", "Reads started.")
	failed := m.counterVec("gesta_reads_failed_total", "Reads that were rejected or ended prematurely, by error code.", "code")
	m.readsFailed = map[errs.Code]prometheus.Counter{}
	for _, row := range errs.Table() {
		m.readsFailed[row.Code] = failed.WithLabelValues(string(row.Code))
	}
	m.readsActive = m.gauge("gesta_reads_active", "Reads in progress, including those that follow new events.")
	m.readEvents = m.counter("gesta_read_events_total", "Events returned to readers.")
	m.readBytes = m.counter("gesta_read_bytes_total", "Bytes of events returned to readers.")
	m.readSeconds = m.histogram("gesta_read_batch_seconds", "Time to fetch the next batch for a read that has not caught up, in seconds.", latencyBuckets)
	m.topicsCreated = m.counter("gesta_topics_created_total", "Topics created.")
	m.topicsDeleted = m.counter("gesta_topics_deleted_total", "Topics deleted.")
	m.rejected = m.counterVec("gesta_access_refused_total", "Requests denied by access control, by action.", "action")
	for _, action := range authz.Actions() {
		m.rejected.WithLabelValues(action)
	}
}

func (m *metrics) logMetrics() {
	m.syncSeconds = m.histogram("gesta_log_write_seconds", "Duration of a log write including fdatasync, in seconds.", latencyBuckets)
	m.writeBytes = m.histogram("gesta_log_write_bytes", "Bytes per log write.", byteBuckets)
	m.writeEntries = m.histogram("gesta_log_write_entries", "Raft entries per log write. Each entry contains one or more commits.", countBuckets)
	m.prepareSeconds = m.histogram("gesta_log_prepare_seconds", "Time to preallocate and zero-fill the next segment file, in seconds.", latencyBuckets)
	m.rolled = m.counter("gesta_log_segments_begun_total", "Segments started.")
	m.sealed = m.counter("gesta_log_segments_sealed_total", "Segments sealed.")
	m.truncated = m.counter("gesta_log_truncations_total", "Times that uncommitted entries from a former leader were truncated from the log.")
	m.cuts = m.counter("gesta_log_cuts_total", "Torn or corrupt final writes truncated during crash recovery.")
	m.corruption = m.counter("gesta_log_damage_total", "Distinct corrupt log locations encountered by reads and appends. The server log reports the file and offset.")
	m.poisoned = m.gauge("gesta_log_failed", "1 if a log write or fsync has failed. The node writes nothing until it is restarted.")
}

func (m *metrics) indexMetrics() {
	m.indexBuild = m.histogram("gesta_index_build_seconds", "Time to build the index file of a sealed segment, in seconds.", latencyBuckets)
	m.indexIngest = m.histogram("gesta_index_ingest_seconds", "Time to add a sealed segment's index file to the shard's index, in seconds.", latencyBuckets)
	m.indexDiscarded = m.counter("gesta_index_discarded_total", "Times that an unusable index was discarded and rebuilt.")
	m.workerPanics = m.counter("gesta_worker_panics_total", "Panics in background workers on a shard's leader. The worker restarts automatically.")
}

func (m *metrics) handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{EnableOpenMetrics: true})
}

func (m *metrics) gatewayListener() *gateway.Listener {
	return &gateway.Listener{
		AppendDone:  m.appendDone,
		ReadStarted: func() { m.reads.Inc(); m.readsActive.Inc() },
		ReadEnded:   m.readsActive.Dec,
		ReadFailed:  func(err error) { m.readsFailed[errs.RowOf(errs.CodeOf(err)).Code].Inc() },
		ReadBatch: func(waited time.Duration, events, bytes int, live bool) {
			m.readEvents.Add(float64(events))
			m.readBytes.Add(float64(bytes))
			if !live {
				m.readSeconds.Observe(waited.Seconds())
			}
		},
		TopicCreated: func(string) { m.topicsCreated.Inc() },
		TopicDeleted: func(string) { m.topicsDeleted.Inc() },
	}
}

// appendDone records the result of an append. It is on the hot path.
func (m *metrics) appendDone(elapsed time.Duration, events, bytes int, err error) {
	m.appendSeconds.Observe(elapsed.Seconds())
	if err != nil {
		m.appends[errs.RowOf(errs.CodeOf(err)).Code].Inc()
		return
	}
	m.appendedOK.Inc()
	m.appendCount.Add(1)
	m.appendNanos.Add(int64(elapsed))
	m.appendEvents.Add(float64(events))
	m.appendBytes.Add(float64(bytes))
}

// logListener returns the callbacks that record the activity of a segment log in metrics.
func (m *metrics) logListener() *seglog.Listener {
	return &seglog.Listener{
		Synced: func(elapsed time.Duration, bytes, entries int) {
			m.syncSeconds.Observe(elapsed.Seconds())
			m.writeBytes.Observe(float64(bytes))
			m.writeEntries.Observe(float64(entries))
		},
		Rolled:        func(uint64) { m.rolled.Inc() },
		Preallocated:  func(elapsed time.Duration) { m.prepareSeconds.Observe(elapsed.Seconds()) },
		Sealed:        func(uint64) { m.sealed.Inc() },
		Truncated:     func(uint64) { m.truncated.Inc() },
		TailTruncated: func(seglog.Truncation) { m.cuts.Inc() },
		Poisoned:      func(error) { m.poisoned.Set(1) },
	}
}

func (m *metrics) indexListener() *index.Listener {
	return &index.Listener{
		Discarded: func(string, error) { m.indexDiscarded.Inc() },
		Built:     func(_ index.BuiltTable, elapsed time.Duration) { m.indexBuild.Observe(elapsed.Seconds()) },
		Ingested:  func(_ index.SegmentSummary, elapsed time.Duration) { m.indexIngest.Observe(elapsed.Seconds()) },
	}
}
