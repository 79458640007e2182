package node

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
)

// warnedHours simulates a volume for four weeks or until it is full, and returns the hours with a warning.
func warnedHours(usable float64, growth func(hour int) float64) (warned []int, end int) {
	var f diskForecast
	for ; end < 4*hoursPerWeek && usable > 0; end++ {
		f.record(time.Unix(int64(end)*3600, 0), usable)
		if f.fillRate() > 0 {
			warned = append(warned, end)
		}
		usable -= growth(end)
	}
	return warned, end
}

func duringOfficeHours(hour int) float64 { return boolToFloat(hour%24 >= 9 && hour%24 < 17) }

func TestDiskForecastWarnsAhead(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for name, c := range map[string]struct {
		growth  func(hour int) float64
		minLead int
	}{
		"steady":       {func(int) float64 { return 1 }, 6 * 24},
		"noisy":        {func(int) float64 { return 3*rng.Float64() - 0.5 }, 4 * 24},
		"office hours": {func(hour int) float64 { return 3 * duringOfficeHours(hour) }, 6 * 24},
		"nightly job":  {func(hour int) float64 { return 24 * boolToFloat(hour%24 == 2) }, 5 * 24},
		"sudden":       {func(hour int) float64 { return 20 * boolToFloat(hour > 200) }, 18},
	} {
		warned, full := warnedHours(500, c.growth)
		if len(warned) < c.minLead || full-warned[0] > 10*24 {
			t.Errorf("%s: full at hour %d, warned at %v", name, full, warned)
		}
	}
}

func TestDiskForecastAfterImport(t *testing.T) {
	const start = 100
	for length := 1; length <= 60; length++ {
		warned, _ := warnedHours(1000, func(hour int) float64 {
			return 0.01 + boolToFloat(hour >= start && hour < start+length)*800/float64(length)
		})
		// While a long import runs, it cannot be distinguished from a new load.
		if len(warned) > 0 && (length < 6 || warned[len(warned)-1] >= start+length+4) {
			t.Errorf("an import of %d hours causes warnings at %v", length, warned)
		}
	}
}

func TestDiskForecastWithRetention(t *testing.T) {
	onWeekdays := func(hour int) float64 { return boolToFloat(hour%hoursPerWeek < 5*24) }
	for name, c := range map[string]struct {
		usable float64
		growth func(hour int) float64
		learnt int // the hour from which the cycle is known
	}{
		"constant":      {10, func(int) float64 { return 0 }, 0},
		"sawtooth":      {10, func(hour int) float64 { return 1 - 5*boolToFloat(hour%5 == 4) }, 0},
		"daily":         {40, func(hour int) float64 { return duringOfficeHours(hour) - 1.0/3 }, 0},
		"daily, tight":  {10, func(hour int) float64 { return duringOfficeHours(hour) - 1.0/3 }, 24},
		"weekly":        {100, func(hour int) float64 { return onWeekdays(hour) - 5.0/7 }, 0},
		"weekly, tight": {45, func(hour int) float64 { return onWeekdays(hour) - 5.0/7 }, hoursPerWeek},
	} {
		if warned, _ := warnedHours(c.usable, c.growth); len(warned) > 0 && warned[len(warned)-1] >= c.learnt {
			t.Errorf("%s: warned at %v", name, warned)
		}
	}
}

func TestDiskFillingProblem(t *testing.T) {
	m := &diskMonitor{minFree: 1 << 30}
	observe := func(hour int64, gib uint64) []health.Problem {
		m.last.Store(&gateway.Disk{Free: m.minFree + gib<<30})
		m.forecast.record(time.Unix(hour*3600, 0), float64(gib<<30))
		return m.problems("n1")
	}
	for hour := range int64(24) {
		observe(hour, uint64(120-hour))
	}
	if got := observe(24, 96); len(got) != 1 || got[0].Code != health.DiskFilling || !strings.Contains(got[0].Cause, "4 days") {
		t.Errorf("got %+v", got)
	}
	if got := observe(24, 1000); len(got) > 0 {
		t.Errorf("after the volume was enlarged: %+v", got)
	}
}
