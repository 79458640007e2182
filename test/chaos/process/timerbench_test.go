package process

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// Each benchmark runs one scenario on three nodes. Use -benchtime 1x, and -count for more samples.
var (
	timerRate = flag.Int("timer-rate", 1000, "timers that are due per second in the timer benchmarks")
	timerSpan = flag.Duration("timer-span", 30*time.Second, "how long timers are due in the timer benchmarks")
)

// timerLoad is a cluster in which timers are due at a steady rate.
type timerLoad struct {
	*timerCluster
	first time.Time // due time of the first timer
	total int

	mu      sync.Mutex
	arrived map[time.Time]time.Time // by due time, when the timer's command was first received
}

// newTimerLoad sets all timers, and returns before the first is due.
func newTimerLoad(b *testing.B) *timerLoad {
	l := &timerLoad{total: int(timerSpan.Seconds() * float64(*timerRate)), arrived: map[time.Time]time.Time{}}
	alarms := stepEntity("alarms", []string{"alarms"}, func(_, c step, about *client.About) (client.Decision[step], error) {
		d := client.Decision[step]{Events: []step{c}}
		if c.What == "set" {
			d.Actions = []client.Action{client.Timer("alarm", c.Due, "step", step{"ring", c.Due})}
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if _, repeated := l.arrived[c.Due]; c.What == "ring" && !repeated {
			l.arrived[c.Due] = about.Received
		}
		return d, nil
	})
	l.timerCluster = newTimerCluster(b)
	l.attach(alarms)
	l.send(alarms, "ready", step{What: "check"})
	l.first = time.Now().Add(3*time.Second + time.Duration(l.total)*time.Second/2000).UTC()
	inParallel(0, l.total, func(i int) {
		l.send(alarms, fmt.Sprint(i), step{"set", l.first.Add(time.Duration(i) * time.Second / time.Duration(*timerRate))})
	})
	if time.Now().After(l.first) {
		b.Fatal("setting the timers took too long; the machine is too busy for this benchmark")
	}
	return l
}

// finish waits until the commands of all timers have arrived.
func (l *timerLoad) finish() {
	<-time.After(time.Until(l.first.Add(*timerSpan)))
	testkit.Eventually(l, "all timers have fired", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.arrived) == l.total
	})
}

// sum returns the sum of a metric over the given servers.
func (l *timerLoad) sum(metric string, servers []*server) (sum float64) {
	for _, s := range servers {
		r, err := http.Get("http://" + s.http + "/metrics")
		if err != nil {
			l.Fatal(err)
		}
		body, err := io.ReadAll(r.Body)
		r.Body.Close()
		_, rest, _ := strings.Cut(string(body), "\n"+metric+" ")
		text, _, _ := strings.Cut(rest, "\n")
		value, invalid := strconv.ParseFloat(text, 64)
		if err != nil || invalid != nil {
			l.Fatalf("cannot read %s: %v, %v", metric, err, invalid)
		}
		sum += value
	}
	return sum
}

const firedMetric = "gesta_timer_lateness_seconds_count"

// BenchmarkTimerLateness reports the time from a timer's due time until its command is received, which is an upper
// bound for the lateness of its firing. It also reports the share of firings within 64 ms.
func BenchmarkTimerLateness(b *testing.B) {
	l := newTimerLoad(b)
	l.finish()
	l.mu.Lock()
	defer l.mu.Unlock()
	var late []time.Duration
	for due, at := range l.arrived {
		late = append(late, at.Sub(due))
	}
	slices.Sort(late)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(late[len(late)/2].Seconds()*1000, "p50-received-ms")
	b.ReportMetric(late[len(late)*99/100].Seconds()*1000, "p99-received-ms")
	b.ReportMetric(100*l.sum(`gesta_timer_lateness_seconds_bucket{le="0.064"}`, l.servers)/l.sum(firedMetric, l.servers), "%-fired-in-64ms")
}

// BenchmarkTimerFailover kills the leader while timers are due. It reports the time until another node has fired one,
// and until the command of one that was due after the kill is received.
func BenchmarkTimerFailover(b *testing.B) {
	l := newTimerLoad(b)
	<-time.After(time.Until(l.first.Add(*timerSpan / 2)))
	leader := l.leader()
	survivors := slices.Delete(slices.Clone(l.servers), leader, leader+1)
	before, killed := l.sum(firedMetric, survivors), time.Now()
	l.servers[leader].end(b, os.Kill)
	dead := time.Now()
	testkit.Eventually(b, "another node fires timers", func() bool { return l.sum(firedMetric, survivors) > before })
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(time.Since(killed).Seconds()*1000, "fired-after-ms")
	l.finish()
	l.mu.Lock()
	defer l.mu.Unlock()
	received := time.Since(killed)
	for due, at := range l.arrived {
		if due.After(dead) {
			received = min(received, at.Sub(killed))
		}
	}
	b.ReportMetric(received.Seconds()*1000, "received-after-ms")
}
