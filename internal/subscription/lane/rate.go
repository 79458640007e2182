package lane

import (
	"math"
	"time"
)

// rateMeter measures events per second as an exponentially weighted moving average.
type rateMeter struct {
	rate float64
	at   time.Time
}

// rateWindow is the time constant of the average: an event's weight falls to 1/e in this time.
const rateWindow = 10 * time.Second

// add records events that were delivered at the given time.
func (p *rateMeter) add(now time.Time, events int) {
	p.rate, p.at = p.valueAt(now)+float64(events)/rateWindow.Seconds(), now
}

// valueAt returns the rate at the given time, in events per second.
func (p *rateMeter) valueAt(now time.Time) float64 {
	return p.rate * math.Exp(-max(now.Sub(p.at), 0).Seconds()/rateWindow.Seconds())
}
