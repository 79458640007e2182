package bench

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// SSEConfig configures the server-sent events benchmark. Zero values select the defaults shown in brackets.
type SSEConfig struct {
	Target
	HTTP     string        // the server's HTTP address [127.0.0.1:7080]
	Readers  int           // SSE streams, each on its own connection [1,000]
	Duration time.Duration // length of the idle period [10s]
}

// SSEResult holds the cost of idle SSE connections, as reported by the server's metrics.
type SSEResult struct {
	Readers       int     `json:"readers"`
	OpenSeconds   float64 `json:"open_seconds"`   // time until all readers were live
	MemoryMiB     float64 `json:"memory_mib"`     // increase in resident memory
	CPUPercent    float64 `json:"cpu_percent"`    // relative to one core
	DeliverMs     float64 `json:"deliver_ms"`     // time from an append until every reader had the event
	Verified      bool    `json:"verified"`       // every reader received the final event
	ServerMiB     float64 `json:"server_mib"`     // total resident memory
	ServerSeconds float64 `json:"server_seconds"` // CPU time during the idle period
}

// SSE opens many SSE readers on the topic, leaves them idle for a while, and then appends one event.
func SSE(ctx context.Context, cfg SSEConfig) (res SSEResult, err error) {
	cfg.HTTP, cfg.Readers, cfg.Duration = orDefault(cfg.HTTP, "127.0.0.1:7080"), orDefault(cfg.Readers, 1_000), orDefault(cfg.Duration, 10*time.Second)
	c, err := cfg.open()
	if err != nil {
		return res, err
	}
	defer c.Close()
	if _, err := c.Append(ctx, sseEvent()); err != nil { // creates the topic so that it can be followed
		return res, err
	}
	before, err := usageOf(ctx, cfg.HTTP)
	if err != nil {
		return res, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()
	f := &followers{failed: make(chan error, cfg.Readers)}
	defer f.running.Wait()
	defer cancel()
	stop := cfg.watch(Filling, uint64(cfg.Readers), func() uint64 { return uint64(f.live.Load()) })
	for range cfg.Readers {
		f.open(ctx, cfg.HTTP)
	}
	err = f.wait(ctx, &f.live, cfg.Readers)
	stop()
	if err != nil {
		return res, err
	}
	res.Readers, res.OpenSeconds = cfg.Readers, time.Since(began).Seconds()
	if err := res.measureIdle(ctx, cfg, before); err != nil {
		return res, err
	}
	began = time.Now()
	if _, err := c.Append(ctx, sseEvent()); err != nil {
		return res, err
	}
	err = f.wait(ctx, &f.got, cfg.Readers)
	res.DeliverMs, res.Verified = millis(time.Since(began)), err == nil
	return res, err
}

func sseEvent() client.Append {
	return client.Append{Topic: Topic, Key: "sse", Events: []client.Event{{Type: "Followed", Data: []byte(`{}`)}}}
}

// measureIdle measures the server's memory and CPU use during the idle period.
func (res *SSEResult) measureIdle(ctx context.Context, cfg SSEConfig, before usage) error {
	first, err := usageOf(ctx, cfg.HTTP)
	if err != nil {
		return err
	}
	began := time.Now()
	stop := cfg.watch(Measuring, uint64(cfg.Duration), func() uint64 { return uint64(time.Since(began)) })
	defer stop()
	if err := retry.Sleep(ctx, cfg.Duration); err != nil {
		return err
	}
	last, err := usageOf(ctx, cfg.HTTP)
	if err != nil {
		return err
	}
	res.MemoryMiB, res.ServerMiB = (last.memory-before.memory)/mib, last.memory/mib
	res.ServerSeconds = last.cpu - first.cpu
	res.CPUPercent = 100 * res.ServerSeconds / time.Since(began).Seconds()
	return nil
}

// followers is a set of SSE readers.
type followers struct {
	running   sync.WaitGroup
	live, got atomic.Int64
	failed    chan error
}

func (f *followers) open(ctx context.Context, addr string) {
	f.running.Go(func() {
		if err := f.follow(ctx, addr); err != nil && ctx.Err() == nil {
			f.failed <- err
		}
	})
}

// follow runs one reader. It increments live when the stream has caught up, and got on the first event after that.
func (f *followers) follow(ctx context.Context, addr string) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/v1/topics/"+Topic+"/events?from=end", nil)
	if err != nil {
		return err
	}
	q.Header.Set("Accept", "text/event-stream")
	own := &http.Transport{DisableKeepAlives: true, ReadBufferSize: 512, WriteBufferSize: 512}
	resp, err := own.RoundTrip(q)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("SSE request failed: %s", resp.Status)
	}
	lines, live := bufio.NewReaderSize(resp.Body, 512), false
	for {
		line, err := lines.ReadString('\n')
		switch {
		case err != nil:
			return err
		case line == "event: live\n":
			live = true
			f.live.Add(1)
		case live && strings.HasPrefix(line, `data: {"offset"`):
			f.got.Add(1)
			<-ctx.Done()
			return nil
		}
	}
}

// wait waits until counter reaches target, or a reader fails.
func (f *followers) wait(ctx context.Context, counter *atomic.Int64, target int) error {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for counter.Load() < int64(target) {
		select {
		case err := <-f.failed:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
	return nil
}

// usage is a process's resident memory in bytes and CPU time in seconds.
type usage struct{ memory, cpu float64 }

// usageOf reads a server's resource usage from its metrics.
func usageOf(ctx context.Context, addr string) (u usage, err error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/metrics", nil)
	if err != nil {
		return u, err
	}
	resp, err := http.DefaultClient.Do(q)
	if err != nil {
		return u, err
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return u, err
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		name, value, _ := strings.Cut(line, " ")
		switch name {
		case "process_resident_memory_bytes":
			u.memory, err = strconv.ParseFloat(value, 64)
		case "process_cpu_seconds_total":
			u.cpu, err = strconv.ParseFloat(value, 64)
		}
		if err != nil {
			return u, err
		}
	}
	if u.memory == 0 {
		return u, invalid("%s does not export process_resident_memory_bytes; use the HTTP address of a Gesta node that runs on Linux", addr)
	}
	return u, nil
}
