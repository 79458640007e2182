// Package report compares raw benchmark results with their targets, and renders a page and a chart. It performs no
// measurements.
package report

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// The names of the workloads that have targets.
const (
	Append1      = "append-1"
	Append64     = "append-64"
	Append256    = "append-256"
	Append1024   = "append-1024"
	AppendExpect = "append-256-expect"
	AppendBatch  = "append-batch-1000"
	AppendHTTP   = "append-http-64"
	ReadShard    = "read-shard"
	LoadStreams  = "load-streams"
)

// Gesta is the system name of this product.
const Gesta = "gesta"

// Results holds all results of one benchmark run.
type Results struct {
	Started  time.Time `json:"began"`
	Seconds  float64   `json:"seconds"` // total duration
	Settings Settings  `json:"settings"`
	Machine  Machine   `json:"machine"`
	Versions []Version `json:"versions"`
	Systems  []System  `json:"systems"`

	Skipped []string `json:"skipped,omitempty"` // skipped measurements, with the reasons

	Memory  []Memory `json:"memory"`
	Disk    []Disk   `json:"disk"`
	Samples []Sample `json:"samples"`

	Sections []*Section `json:"sections"` // results other than the single-node ones
}

// Read parses the results of an earlier run, whose sections are kept until they are measured again. Empty input yields
// empty results.
func Read(b []byte) (*Results, error) {
	f := &Results{}
	if len(b) == 0 {
		return f, nil
	}
	return f, json.Unmarshal(b, f)
}

// Settings holds the parameters of a run.
type Settings struct {
	Command string  `json:"command"`
	Rounds  int     `json:"rounds"`
	Warmup  float64 `json:"warmup_seconds"`
	Measure float64 `json:"measured_seconds"`
	Streams int     `json:"load_streams"`
	Quick   bool    `json:"quick,omitempty"`
}

// Machine describes the machine that ran the benchmarks.
type Machine struct {
	CPU        string  `json:"cpu"`
	Cores      int     `json:"cores"`
	Memory     int64   `json:"memory_bytes"`
	Kernel     string  `json:"kernel"`
	FileSystem string  `json:"file_system"`
	BusyCores  float64 `json:"busy_cores_before"`
}

// Version is the version of one program.
type Version struct {
	Name    string `json:"name"`
	Version string `json:"version"`
}

// System is a database whose appends were measured.
type System struct {
	Name       string `json:"name"`
	Title      string `json:"title"`
	Durability string `json:"durability"`
	Syncs      bool   `json:"syncs_before_ack"`
}

// IdleCores is the highest CPU usage, in cores, at which a machine counts as idle.
const IdleCores = 0.25

// Memory is the server's resident memory in bytes.
type Memory struct {
	Round int   `json:"round"`
	After int64 `json:"after_bytes"` // after that round's appends with 64 callers
}

// Disk is one probe of the disk.
type Disk struct {
	Round int             `json:"round"`
	Syncs float64         `json:"syncs_per_second"`
	Fill  float64         `json:"fill_write_mib_per_second"`
	Raw   json.RawMessage `json:"raw"`
}

// Sample is one measurement.
type Sample struct {
	Round    int     `json:"round"`
	System   string  `json:"system"`
	Workload string  `json:"work"`
	Callers  int     `json:"callers,omitempty"`
	Rate     float64 `json:"per_second"` // events appended or streams loaded
	P50      float64 `json:"p50_ms"`
	P99      float64 `json:"p99_ms"`

	Acknowledged uint64 `json:"acknowledged,omitempty"`
	Stored       uint64 `json:"kept,omitempty"`
	Verified     bool   `json:"verified"` // every acknowledged event was found afterwards

	Usage Usage           `json:"use"`
	Raw   json.RawMessage `json:"raw,omitempty"` // output of gesta bench
}

// Usage is the resource usage during the measured interval.
type Usage struct {
	ServerCores float64 `json:"server_cores"`
	ClientCores float64 `json:"client_cores"`
	Writes      float64 `json:"log_writes_per_second,omitempty"`
	WriteMs     float64 `json:"log_write_ms,omitempty"` // mean duration of a write, including its sync
}

// Encode returns the results as JSON with one sample per line, so that the file diffs well.
func (f *Results) Encode() ([]byte, error) {
	head := *f
	head.Memory, head.Disk, head.Samples, head.Sections = nil, nil, nil, nil
	b, err := json.MarshalIndent(head, "", "  ")
	if err != nil {
		return nil, err
	}
	for _, list := range []struct {
		name string
		rows []any
	}{{"memory", rows(f.Memory)}, {"disk", rows(f.Disk)}, {"samples", rows(f.Samples)}} {
		if b, err = insertRows(b, list.name, list.rows, "    "); err != nil {
			return nil, err
		}
	}
	all := make([]string, len(f.Sections))
	for i, s := range f.Sections {
		part, err := s.encode()
		if err != nil {
			return nil, err
		}
		all[i] = string(part)
	}
	text := "[]"
	if len(all) > 0 {
		text = "[\n    " + strings.Join(all, ",\n    ") + "\n  ]"
	}
	b = bytes.Replace(b, []byte(`"sections": null`), []byte(`"sections": `+text), 1)
	return append(b, '\n'), nil
}

func rows[T any](list []T) []any {
	all := make([]any, len(list))
	for i, v := range list {
		all[i] = v
	}
	return all
}

// Stat is the minimum, median and maximum of a result over all rounds.
type Stat struct {
	Min, Median, Max float64
	N                int
}

func stat(v []float64) Stat {
	if len(v) == 0 {
		return Stat{}
	}
	v = slices.Sorted(slices.Values(v))
	mid := len(v) / 2
	median := v[mid]
	if len(v)%2 == 0 {
		median = (v[mid-1] + v[mid]) / 2
	}
	return Stat{Min: v[0], Median: median, Max: v[len(v)-1], N: len(v)}
}

// byRound returns one result per round for a system and a workload.
func (f *Results) byRound(system, workload string, value func(Sample) float64) map[int]float64 {
	all := map[int]float64{}
	for _, s := range f.Samples {
		if s.System == system && s.Workload == workload {
			all[s.Round] = value(s)
		}
	}
	return all
}

func rate(s Sample) float64 { return s.Rate }
func p99(s Sample) float64  { return s.P99 }

func (f *Results) rates(system, workload string) map[int]float64 {
	return f.byRound(system, workload, rate)
}

// syncs returns the disk's syncs per second in each round, averaged over the round's probes.
func (f *Results) syncs() map[int]float64 { return f.probes(func(d Disk) float64 { return d.Syncs }) }

// fills returns the disk's rate of preallocating and writing in each round, in MiB/s.
func (f *Results) fills() map[int]float64 { return f.probes(func(d Disk) float64 { return d.Fill }) }

func (f *Results) probes(value func(Disk) float64) map[int]float64 {
	total, n := map[int]float64{}, map[int]float64{}
	for _, d := range f.Disk {
		total[d.Round] += value(d)
		n[d.Round]++
	}
	for round := range total {
		total[round] /= n[round]
	}
	return total
}

// divide returns a / b for each round.
func divide(a, b map[int]float64) map[int]float64 {
	all := map[int]float64{}
	for round, v := range a {
		if b[round] > 0 {
			all[round] = v / b[round]
		}
	}
	return all
}

// subtractRounds returns a - b for each round that has both.
func subtractRounds(a, b map[int]float64) map[int]float64 {
	all := map[int]float64{}
	for round, v := range a {
		if w, ok := b[round]; ok {
			all[round] = v - w
		}
	}
	return all
}

func statOf(m map[int]float64) Stat {
	v := make([]float64, 0, len(m))
	for _, x := range m {
		v = append(v, x)
	}
	return stat(v)
}
