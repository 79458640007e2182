package report

import "fmt"

// Check is a result together with its performance target.
type Check struct {
	Workload string
	Value    Stat
	Unit     string
	Target   string // description of the target
	Baseline string // the baseline of a ratio; "" if the result is compared directly
	Ratio    Stat
	Met      bool
	Measured bool // both sides were measured
}

// Checks compares the results with the project's performance targets. Ratios are computed within each round, from
// measurements at most minutes apart, and their median is compared. A change in disk speed thus affects both sides.
func (f *Results) Checks() []Check {
	syncs := f.syncs()
	return []Check{
		f.ratio("single appends, 256 callers", Append256, 16, "the disk's fdatasync/s", syncs),
		f.latency("single appends, 256 callers: p99", Append256, 12),
		f.ratio("single appends, 1,024 callers", Append1024, 1.3, "the rate with 256 callers", f.rates(Gesta, Append256)),
		f.ratio("single appends, 64 callers", Append64, 9, "the disk's fdatasync/s", syncs),
		f.ratio("single appends, 1 caller", Append1, 0.5, "the disk's fdatasync/s", syncs),
		f.ratio("appends with an expected revision, 256 callers", AppendExpect, 0.9, "unconditional appends", f.rates(Gesta, Append256)),
		f.batches(),
		f.minRate("one reader, whole shard", ReadShard, 1_000_000),
		f.latency(fmt.Sprintf("load a 10-event stream among %s events: p99", withCommas(float64(f.Settings.Streams*10))), LoadStreams, 1),
		f.ratio("single appends, 64 callers", Append64, 4, "etcd", f.rates("etcd", Append64)),
		f.ratio("single appends, 256 callers", Append256, 6, "etcd", f.rates("etcd", Append256)),
		f.ratio("single appends, 64 callers", Append64, 1.2, "JetStream's default (no sync)", f.rates("jetstream", Append64)),
		f.ratio("single appends, 256 callers", Append256, 1.5, "JetStream's default (no sync)", f.rates("jetstream", Append256)),
		f.ratio("appends over HTTP/JSON, keep-alive, 64 callers", AppendHTTP, 0.5, "gRPC", f.rates(Gesta, Append64)),
	}
}

// ratio checks that Gesta's rate in the named workload is at least lower times the baseline rates in of.
func (f *Results) ratio(workload, name string, lower float64, baselineName string, of map[int]float64) Check {
	b := Check{Workload: workload, Unit: "events/s", Baseline: baselineName, Target: fmt.Sprintf("≥ %v × %s", lower, baselineName)}
	b.Value, b.Ratio = statOf(f.rates(Gesta, name)), statOf(divide(f.rates(Gesta, name), of))
	b.Measured = b.Ratio.N > 0
	b.Met = b.Measured && b.Ratio.Median >= lower
	return b
}

// minRate checks that Gesta's median rate in the named workload is at least lower.
func (f *Results) minRate(workload, name string, lower float64) Check {
	b := Check{Workload: workload, Unit: "events/s", Target: "≥ " + withCommas(lower), Value: statOf(f.rates(Gesta, name))}
	b.Measured = b.Value.N > 0
	b.Met = b.Measured && b.Value.Median >= lower
	return b
}

// latency checks that Gesta's p99 latency in the named workload is at most upper milliseconds.
func (f *Results) latency(workload, name string, upper float64) Check {
	b := Check{Workload: workload, Unit: "ms", Target: fmt.Sprintf("≤ %v ms", upper), Value: statOf(f.byRound(Gesta, name, p99))}
	b.Measured = b.Value.N > 0
	b.Met = b.Measured && b.Value.Median <= upper
	return b
}

// eventBytes is the payload size of every append.
const eventBytes = 256

// batches checks that batched appends reach 200,000 events per second, or half of the disk's bandwidth if that is
// lower.
func (f *Results) batches() Check {
	const upper = 200_000
	want := map[int]float64{}
	for round, mib := range f.fills() {
		want[round] = min(upper, mib*(1<<20)/eventBytes/2)
	}
	b := Check{Workload: "batches of 1,000, 8 in flight", Unit: "events/s", Value: statOf(f.rates(Gesta, AppendBatch))}
	b.Target = fmt.Sprintf("≥ %s (the lower of 200,000 and half the disk's zero-fill-plus-write rate)", withCommas(statOf(want).Median))
	ratio := statOf(divide(f.rates(Gesta, AppendBatch), want))
	b.Measured = ratio.N > 0
	b.Met = b.Measured && ratio.Median >= 1
	return b
}

const mib = 1 << 20
