package report

import (
	"strings"
	"testing"
)

func growth(last float64) *Section {
	s := &Section{Name: Growth, Command: "make bench"}
	s.Add(1, "first", 100_000)
	s.Add(1, "last", last)
	s.Add(1, "ready clean", 0.5)
	s.Add(2, "ready clean", 2)
	s.Add(3, "ready clean", 0.7)
	return s
}

func TestSectionVerdicts(t *testing.T) {
	for last, verdict := range map[float64]string{85_000: "0.85 (0.85 … 0.85) × the rate at 100,000 events | met", 84_000: "0.84 (0.84 … 0.84) × the rate at 100,000 events | **missed**"} {
		f := sampleResults()
		f.Put(growth(last))
		if page := f.Page(""); !strings.Contains(page, "## Log growth") || strings.Contains(page, "**missed**") {
			t.Errorf("the page must have the section and no verdicts:\n%s", page)
		}
		page := f.Targets()
		for _, want := range []string{verdict, "≥ 0.85 × the rate at 100,000 events", "| 0.70 s | 0.50 … 2.00 | ≤ 1 s |  | met |", "not measured"} {
			if !strings.Contains(page, want) {
				t.Errorf("final rate %v: the table lacks %q:\n%s", last, want, page)
			}
		}
	}
}

func TestStoredResultsKeepTheirRelease(t *testing.T) {
	s := &Section{Name: Releases, Release: "v0.3"}
	s.Add(1, "batches", 2)
	s.Add(1, "batches before", 1)
	f := sampleResults()
	f.Put(s)
	if page := f.Page(""); !strings.Contains(page, "× v0.3") || strings.Contains(page, "× "+LastRelease) {
		t.Errorf("the page must name the release that was measured:\n%s", page)
	}
}

// The extra cost of 8 idle shards over 1 is computed within each round.
func TestIdleShardOverheadVerdict(t *testing.T) {
	for eight, verdict := range map[float64]string{2.5: "| 1.00 % of a core | 0.90 … 1.20 | ≤ 1 % of a core |  | met |", 2.6: "| 1.10 % of a core | 0.90 … 1.20 | ≤ 1 % of a core |  | **missed** |"} {
		s := &Section{Name: Cluster}
		for round, both := range [][2]float64{{1.5, eight}, {1.6, 2.5}, {1.4, 2.6}} {
			s.Add(round, "idle cpu 1", both[0])
			s.Add(round, "idle cpu 8", both[1])
		}
		f := sampleResults()
		f.Put(s)
		if page := f.Targets(); !strings.Contains(page, verdict) {
			t.Errorf("CPU usage %v: the table lacks %q:\n%s", eight, verdict, page)
		}
	}
}

func TestTargetOnMedianAndMaximum(t *testing.T) {
	check := target{median: 1, upper: 2}
	for worst, met := range map[float64]bool{1.9: true, 2.1: false} {
		if s := stat([]float64{0.5, 0.6, worst}); check.met(s) != met {
			t.Errorf("median 0.6, maximum %v: met = %v, want %v", worst, !met, met)
		}
	}
	if check.met(stat([]float64{1.1, 1.2, 1.3})) {
		t.Error("a median of 1.2 met a target of 1")
	}
}

func TestEarlierSectionsArePreserved(t *testing.T) {
	f := sampleResults()
	f.Put(growth(90_000))
	b, err := f.Encode()
	if err != nil {
		t.Fatal(err)
	}
	again, err := Read(b)
	if err != nil {
		t.Fatalf("%v in\n%s", err, b)
	}
	if len(again.Samples) != len(f.Samples) || again.Page("") != f.Page("") {
		t.Errorf("the results changed in a round trip:\n%s", b)
	}
	again.Put(&Section{Name: Growth, Skipped: []string{"no space"}})
	if s := again.Section(Growth); len(s.Values) != 5 || len(s.Skipped) != 1 {
		t.Errorf("after a run without results, the section is %+v; want the earlier values", s)
	}
	again.Put(&Section{Name: Cluster, Values: []Value{{1, "gesta 64", 5}}})
	again.Put(growth(80_000))
	if s := again.Section(Growth); s.byRound("last")[1] != 80_000 || len(again.Sections) != 2 || again.Sections[0] != s {
		t.Errorf("sections %+v", again.Sections)
	}
}

// A section that repeats another's workload shows its ratio, but no second rate.
func TestRepeatedWorkloadShowsOnlyItsRatio(t *testing.T) {
	s := &Section{Name: Releases, Release: "v0.3"}
	s.Add(1, "batches", 123_456)
	s.Add(1, "batches before", 61_728)
	f := sampleResults()
	f.Put(s)
	if page := f.Page(""); strings.Contains(page, "123,456") || !strings.Contains(page, "2.00 (2.00 … 2.00) × v0.3") {
		t.Errorf("the page must have the ratio and not the rate:\n%s", page)
	}
	if table := f.Targets(); !strings.Contains(table, "123,456") {
		t.Errorf("the table of targets must have the rate:\n%s", table)
	}
	f.Put(&Section{Name: Releases, Values: []Value{{1, "batches", 123_456}}})
	if page := f.Page(""); !strings.Contains(page, "123,456") {
		t.Errorf("without a baseline, the page must have the rate:\n%s", page)
	}
}
