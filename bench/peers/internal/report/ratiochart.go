package report

import (
	"fmt"
	"math"
	"slices"
)

// comparison is Gesta's rate as a multiple of another system's.
type comparison struct {
	workload, peer string
	ratio          Stat
}

// comparisons returns the measured ratios to other systems, in display order.
func (f *Results) comparisons() (all []comparison) {
	for _, s := range f.Systems {
		if s.Name != Gesta {
			all = append(all, comparison{"Appends, 256 callers", s.Title, statOf(divide(f.rates(Gesta, Append256), f.rates(s.Name, Append256)))})
		}
	}
	for _, c := range []struct{ workload, peer, section, key, baseline string }{
		{"Appends, three nodes", "etcd", Cluster, "gesta 256", "etcd 256"},
		{"Replicated commands", "PostgreSQL", Production, "commands 64", "commands 64 postgres"},
		{"… with one caller", "PostgreSQL", Production, "commands 1", "commands 1 postgres"},
		{"Replicated transactions", "PostgreSQL", Production, "transactions 64", "transactions 64 postgres"},
		{"… with one caller", "PostgreSQL", Production, "transactions 1", "transactions 1 postgres"},
		{"Replicated queries", "PostgreSQL", Production, "queries 64", "queries 64 postgres"},
		{"… with one caller", "PostgreSQL", Production, "queries 1", "queries 1 postgres"},
		{"Python commands", "PostgreSQL", Applications, "asyncio commands 64", "asyncio commands 64 postgres"},
		{"… with one caller", "PostgreSQL", Applications, "asyncio commands 1", "asyncio commands 1 postgres"},
		{"TypeScript commands", "PostgreSQL", Applications, "typescript commands 64", "typescript commands 64 postgres"},
		{"… with one caller", "PostgreSQL", Applications, "typescript commands 1", "typescript commands 1 postgres"},
		{"Stream reads", "PostgreSQL", Reads, "read 64", "read 64 postgres"},
		{"… with one caller", "PostgreSQL", Reads, "read 1", "read 1 postgres"},
		{"View lookups", "PostgreSQL", Views, "lookup key", "lookup key postgres"},
		{"Library: borrow requests", "PostgreSQL", Library, "borrow", "borrow postgres"},
		{"Library: overdue pages", "PostgreSQL", Library, "overdue", "overdue postgres"},
		{"Consumer group", "JetStream, default", Delivery, "consumers", "consumers jetstream"},
		{"PostgreSQL snapshot", "Debezium", Capture, "read", "read debezium"},
		{"PostgreSQL changes", "Debezium", Capture, "stream", "stream debezium"},
		{"MySQL snapshot", "Debezium", CaptureMySQL, "mysql read", "mysql read debezium"},
		{"MySQL changes", "Debezium", CaptureMySQL, "mysql stream", "mysql stream debezium"},
		{"Initial load of a mirror", "pg_dump | psql", Mirror, "load", "load pg_dump"},
	} {
		if s := f.Section(c.section); s != nil {
			all = append(all, comparison{c.workload, c.peer, statOf(divide(s.byRound(c.key), s.byRound(c.baseline)))})
		}
	}
	return slices.DeleteFunc(all, func(c comparison) bool { return c.ratio.N == 0 || c.ratio.Min <= 0 })
}

// The columns of the ratio chart, in pixels.
const (
	peerColumn = 170
	plotLeft   = 400
	plotRight  = chartWidth - 60
)

// RatioChart draws Gesta's rates as multiples of other systems' on a logarithmic axis. A bar extends from 1 to the
// median, so it points left where Gesta is slower.
func (f *Results) RatioChart() string {
	all := f.comparisons()
	lower, upper := 1.0, 2.0
	for _, one := range all {
		lower, upper = min(lower, one.ratio.Min), max(upper, one.ratio.Max)
	}
	x := func(ratio float64) float64 {
		return plotLeft + (plotRight-plotLeft)*math.Log(ratio/lower)/math.Log(upper/lower)
	}
	c := chart{y: topSpace}
	c.text(0, c.y-4, "group", "Workload")
	c.text(peerColumn, c.y-4, "group", "Compared with")
	c.text(int(x(1))-8, c.y-4, "note", "1 ×")
	c.y += barGap
	for _, one := range all {
		r, middle := one.ratio, c.y+barHeight/2
		class := "gesta"
		if r.Median < 1 {
			class = "peer"
		}
		c.text(0, middle+4, "value", one.workload)
		c.text(peerColumn, middle+4, "value", one.peer)
		c.bar(x(min(r.Median, 1)), x(max(r.Median, 1)), class)
		c.spread(x(r.Min), x(r.Max))
		c.text(int(x(max(r.Max, 1)))+8, middle+4, "value", formatRatio(r.Median))
		c.y += barHeight + barGap
	}
	fmt.Fprintf(&c.body, `  <path d="M%.1f %d V%d" class="unsynced"/>`+"\n", x(1), topSpace, c.y)
	c.y += groupGap
	return c.document("Gesta's throughput as a multiple of the alternative's",
		"Logarithmic scale. Bar: median of the rounds; line: minimum to maximum. JetStream's default does not sync before it acknowledges.")
}

// formatRatio formats a ratio with two significant digits.
func formatRatio(v float64) string {
	digits := 2
	if v >= 10 {
		digits = 0
	} else if v >= 1 {
		digits = 1
	}
	return fmt.Sprintf("%.*f ×", digits, v)
}
