package report

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"strings"
	"testing"
)

// sampleResults returns three rounds on a disk with 1,000 syncs per second. The last round runs at half speed.
func sampleResults() *Results {
	f := &Results{Settings: Settings{Rounds: 3, Streams: 200_000}}
	f.Systems = []System{{Name: Gesta, Title: "Gesta", Syncs: true}, {Name: "etcd", Title: "etcd", Syncs: true}, {Name: "jetstream", Title: "JetStream, default"}}
	for round, pace := range []float64{1, 1, 0.5} {
		f.Disk = append(f.Disk, Disk{Round: round, Syncs: 900 * pace, Fill: 400 * pace}, Disk{Round: round, Syncs: 1100 * pace, Fill: 400 * pace})
		f.Memory = append(f.Memory, Memory{Round: round, After: 90 << 20})
		add := func(system, workload string, rate float64) {
			f.Samples = append(f.Samples, Sample{Round: round, System: system, Workload: workload, Rate: rate * pace, P99: 10 / pace, Acknowledged: 5, Stored: 5, Verified: true})
		}
		add(Gesta, Append256, 17_000)
		add(Gesta, Append1024, 20_000)
		add(Gesta, Append64, 9_000)
		add(Gesta, AppendBatch, 190_000)
		add("etcd", Append64, 2_000)
	}
	return f
}

func findCheck(t *testing.T, f *Results, want string) Check {
	t.Helper()
	for _, b := range f.Checks() {
		if b.Workload+": "+b.Target == want {
			return b
		}
	}
	t.Fatalf("no check named %q", want)
	return Check{}
}

func TestRatiosAreComputedPerRound(t *testing.T) {
	b := findCheck(t, sampleResults(), "single appends, 256 callers: ≥ 16 × the disk's fdatasync/s")
	if b.Ratio.Min != 17 || b.Ratio.Max != 17 || !b.Met {
		t.Errorf("ratio = %+v, met = %v; want 17 in every round, because the disk slows down with the server", b.Ratio, b.Met)
	}
	if b.Value.Min != 8_500 || b.Value.Median != 17_000 {
		t.Errorf("value = %+v, want minimum 8500 and median 17000", b.Value)
	}
}

func TestMissedAndUnmeasuredTargets(t *testing.T) {
	f := sampleResults()
	if b := findCheck(t, f, "single appends, 1,024 callers: ≥ 1.3 × the rate with 256 callers"); b.Met || b.verdict() != "**missed**" {
		t.Errorf("got %+v, want a missed target: 20,000 is less than 1.3 × 17,000", b)
	}
	if b := findCheck(t, f, "single appends, 256 callers: ≥ 6 × etcd"); b.Measured || b.verdict() != "not measured" {
		t.Errorf("got %+v, want no verdict: etcd was not measured with 256 callers", b)
	}
	if b := findCheck(t, f, "single appends, 256 callers: p99: ≤ 12 ms"); !b.Met || b.Value.Max != 20 {
		t.Errorf("got %+v, want a met target: the median of 10, 10 and 20 ms is below 12 ms", b)
	}
}

// 200,000 events of 256 bytes are 48.8 MiB, so on an 80 MiB/s disk the target is half of the bandwidth instead.
func TestBatchTargetDependsOnDiskSpeed(t *testing.T) {
	f := sampleResults()
	if b := f.batches(); b.Met {
		t.Errorf("got %+v, want a missed target: 190,000 is below 200,000", b)
	}
	for i := range f.Disk {
		f.Disk[i].Fill = 80
	}
	if b := f.batches(); !b.Met || !strings.Contains(b.Target, "163,840") {
		t.Errorf("got %+v, want a met target of 163,840 events/s, which is half of 80 MiB/s", b)
	}
}

func TestPagePreservesTextOutsideTheBlock(t *testing.T) {
	f := sampleResults()
	page := f.Page("# Benchmarks\n\nBefore.\n")
	page = f.Page(page + "\nAfter, by hand.\n")
	if strings.Count(page, pageBegin) != 1 || strings.Count(page, pageEnd) != 1 {
		t.Errorf("the generated block must appear exactly once:\n%s", page)
	}
	if !strings.HasPrefix(page, "# Benchmarks\n\nBefore.\n") || !strings.HasSuffix(page, "\nAfter, by hand.\n") {
		t.Errorf("the hand-written parts changed:\n%s", page)
	}
}

func TestPageReportsLostEvents(t *testing.T) {
	f := sampleResults()
	f.Samples[0].Stored, f.Samples[0].Verified = 4, false
	if page := f.Page(""); !strings.Contains(page, "acknowledged 5, stored 4") || strings.Contains(page, "none was missing") {
		t.Errorf("the page does not report the lost event:\n%s", page)
	}
}

func TestChartIsXML(t *testing.T) {
	f := sampleResults()
	f.Systems[1].Title = "<etcd & co>"
	f.Samples = append(f.Samples, Sample{System: "etcd", Workload: Append256, Rate: 1_000})
	d := xml.NewDecoder(strings.NewReader(f.Chart() + f.RatioChart()))
	for {
		_, err := d.Token()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestRatioChartShowsMeasuredComparisons(t *testing.T) {
	f := sampleResults()
	f.Samples = append(f.Samples, Sample{System: "etcd", Workload: Append256, Rate: 1_000})
	mirror := &Section{Name: Mirror}
	mirror.Add(1, "load", 25)
	mirror.Add(1, "load pg_dump", 100)
	f.Put(mirror)
	chart := f.RatioChart()
	for text, want := range map[string]bool{">17 ×<": true, ">0.25 ×<": true, ">JetStream, default<": false, "Debezium": false, "NaN": false} {
		if strings.Contains(chart, text) != want {
			t.Errorf("the chart contains %q: %v, want %v\n%s", text, !want, want, chart)
		}
	}
}

func TestEncodeRoundTrip(t *testing.T) {
	f := sampleResults()
	b, err := f.Encode()
	if err != nil {
		t.Fatal(err)
	}
	var got Results
	if err := json.Unmarshal(b, &got); err != nil {
		t.Fatalf("%v in\n%s", err, b)
	}
	if len(got.Samples) != len(f.Samples) || len(got.Disk) != len(f.Disk) || len(got.Memory) != 3 || got.Samples[3].Workload != f.Samples[3].Workload {
		t.Errorf("read back %d samples, %d probes", len(got.Samples), len(got.Disk))
	}
}

func TestWithCommas(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567"} {
		if got := withCommas(v); got != want {
			t.Errorf("withCommas(%v) = %q, want %q", v, got, want)
		}
	}
}
