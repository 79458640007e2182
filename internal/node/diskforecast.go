package node

import (
	"math"
	"sync"
	"time"
)

const (
	hoursPerDay  = 24
	hoursPerWeek = 7 * hoursPerDay
)

// trend is a pattern of growth: space shrank in each of several consecutive periods. Its rate is that of the slowest
// period, so a burst such as an import does not count. Lengths are in hours.
type trend struct {
	periods, length int
	horizon         float64 // how far ahead this much history justifies a warning
}

var trends = []trend{
	{periods: 6, length: 1, horizon: hoursPerDay},
	{periods: 6, length: 4, horizon: hoursPerWeek},
	{periods: 3, length: hoursPerDay, horizon: hoursPerWeek}, // growth during a part of each day
}

// diskForecast predicts when a volume runs out of space. It is safe for concurrent use.
type diskForecast struct {
	mu      sync.Mutex
	samples []float64 // the usable bytes at each hour of the last week, oldest first
	sampled time.Time
	rate    float64 // bytes per hour while the volume is filling, and otherwise 0
}

// record notes the bytes that are usable at a time.
func (f *diskForecast) record(now time.Time, usable float64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if usable > f.rate*hoursPerWeek {
		f.rate = 0 // space was added
	}
	elapsed := now.Sub(f.sampled)
	if elapsed < time.Hour {
		return
	}
	if elapsed >= 2*time.Hour {
		f.samples = nil
	}
	f.sampled = now
	f.samples = append(f.samples[max(len(f.samples)-hoursPerWeek, 0):], usable)
	warned := f.rate > 0
	f.rate = 0
	for _, t := range trends {
		rate := f.rateOf(t)
		// A warning starts only while the growth continues, and not as a finished import moves through the periods.
		if usable < rate*t.horizon && (warned || f.ago(1)-usable >= rate) {
			f.rate = max(f.rate, rate)
		}
	}
}

// ago returns the sample that is the given number of hours old.
func (f *diskForecast) ago(hours int) float64 { return f.samples[len(f.samples)-1-hours] }

// rateOf returns the growth in bytes per hour, which is not positive unless the samples show the trend.
func (f *diskForecast) rateOf(t trend) float64 {
	span := t.periods * t.length
	if len(f.samples) <= span {
		return 0
	}
	rate := math.Inf(1)
	for end := 0; end < span; end += t.length {
		rate = min(rate, (f.ago(end+t.length)-f.ago(end))/float64(t.length))
	}
	if span > hoursPerDay && f.hasStopped(rate) {
		return 0
	}
	// Under retention, usage rises and falls with the load, but returns to its level of a day or a week before.
	for _, cycle := range []int{hoursPerDay, hoursPerWeek} {
		if span < cycle && cycle < len(f.samples) && math.Abs(f.ago(cycle)-f.ago(0)) < rate*float64(span)/3 {
			return 0
		}
	}
	return rate
}

// hasStopped reports whether the last hours lack the growth that they had a day earlier, as after a long import.
func (f *diskForecast) hasStopped(rate float64) bool {
	const hours = 4
	yesterday := f.ago(hoursPerDay+hours) - f.ago(hoursPerDay)
	return yesterday >= rate*hours && f.ago(hours)-f.ago(0) < yesterday/10
}

// fillRate returns the growth in bytes per hour if it will fill the volume soon, and otherwise 0.
func (f *diskForecast) fillRate() float64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rate
}
