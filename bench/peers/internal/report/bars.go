package report

import "fmt"

// Bar is a result together with its performance target.
type Bar struct {
	Work   string
	Figure Stat
	Unit   string
	Wants  string // description of the target
	Than   string // the baseline of a ratio; "" if the result is compared directly
	Ratio  Stat
	Met    bool
	Known  bool // both sides were measured
}

// Bars compares the results with the project's performance targets. Ratios are computed within each round, from
// measurements at most minutes apart, and their median is compared. A change in disk speed thus affects both sides.
func (f *Figures) Bars() []Bar {
	syncs := f.syncs()
	return []Bar{
		f.ratio("single appends, 256 callers", Append256, 16, "the disk's fdatasync/s", syncs),
		f.latency("single appends, 256 callers: p99", Append256, 12),
		f.ratio("single appends, 1,024 callers", Append1024, 1.3, "the rate with 256 callers", f.rates(Gesta, Append256)),
		f.ratio("single appends, 64 callers", Append64, 9, "the disk's fdatasync/s", syncs),
		f.ratio("single appends, 1 caller", Append1, 0.4, "the disk's fdatasync/s", syncs),
		f.ratio("appends with an expected revision, 256 callers", AppendExpect, 0.9, "unconditional appends", f.rates(Gesta, Append256)),
		f.batches(),
		f.least("one reader, whole shard", ReadShard, 1_000_000),
		f.latency(fmt.Sprintf("load a 10-event stream among %s events: p99", grouped(float64(f.Settings.Streams*10))), LoadStreams, 1),
		f.memory(),
		f.binary(),
		f.ratio("single appends, 64 callers", Append64, 4, "etcd", f.rates("etcd", Append64)),
		f.ratio("single appends, 256 callers", Append256, 6, "etcd", f.rates("etcd", Append256)),
		f.ratio("single appends, 256 callers", Append256, 0.8, "JetStream's default (no sync)", f.rates("jetstream", Append256)),
		f.least("appends over HTTP/JSON, keep-alive, 64 callers", AppendHTTP, 15_000),
	}
}

func (f *Figures) ratio(work, name string, least float64, than string, of map[int]float64) Bar {
	b := Bar{Work: work, Unit: "events/s", Than: than, Wants: fmt.Sprintf("≥ %v × %s", least, than)}
	b.Figure, b.Ratio = statOf(f.rates(Gesta, name)), statOf(over(f.rates(Gesta, name), of))
	b.Known = b.Ratio.N > 0
	b.Met = b.Known && b.Ratio.Median >= least
	return b
}

func (f *Figures) least(work, name string, least float64) Bar {
	b := Bar{Work: work, Unit: "events/s", Wants: "≥ " + grouped(least), Figure: statOf(f.rates(Gesta, name))}
	b.Known = b.Figure.N > 0
	b.Met = b.Known && b.Figure.Median >= least
	return b
}

func (f *Figures) latency(work, name string, most float64) Bar {
	b := Bar{Work: work, Unit: "ms", Wants: fmt.Sprintf("≤ %v ms", most), Figure: statOf(f.per(Gesta, name, p99))}
	b.Known = b.Figure.N > 0
	b.Met = b.Known && b.Figure.Median <= most
	return b
}

// eventBytes is the payload size of every append.
const eventBytes = 256

// batches checks that batched appends reach 200,000 events per second, or half of the disk's bandwidth if that is
// lower.
func (f *Figures) batches() Bar {
	const most = 200_000
	wants := map[int]float64{}
	for round, mib := range f.fills() {
		wants[round] = min(most, mib*(1<<20)/eventBytes/2)
	}
	b := Bar{Work: "batches of 1,000, 8 in flight", Unit: "events/s", Figure: statOf(f.rates(Gesta, AppendBatch))}
	b.Wants = fmt.Sprintf("≥ %s (the lower of 200,000 and half the disk's zero-fill-plus-write rate)", grouped(statOf(wants).Median))
	ratio := statOf(over(f.rates(Gesta, AppendBatch), wants))
	b.Known = ratio.N > 0
	b.Met = b.Known && ratio.Median >= 1
	return b
}

const mib = 1 << 20

func (f *Figures) memory() Bar {
	v := make([]float64, len(f.Memory))
	for i, m := range f.Memory {
		v[i] = float64(m.Idle) / mib
	}
	s := stat(v)
	return Bar{Work: "idle server, resident memory", Unit: "MiB", Wants: "≤ 64 MiB", Figure: s, Known: s.Median > 0, Met: s.Median > 0 && s.Median <= 64}
}

const binarySize = "binary size"

func (f *Figures) binary() Bar {
	s := stat([]float64{float64(f.BinaryBytes) / mib})
	return Bar{Work: binarySize, Unit: "MiB", Wants: "≤ 60 MiB", Figure: s, Known: true, Met: s.Median <= 60}
}
