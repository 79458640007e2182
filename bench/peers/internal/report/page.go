package report

import (
	"fmt"
	"strings"
)

// Only the part of the page between these markers is generated.
const (
	pageBegin = "<!-- figures: written by make bench; edit outside of this block -->"
	pageEnd   = "<!-- end of figures -->"
)

// Page returns the page with its generated block replaced by the current results.
func (f *Results) Page(old string) string {
	block := pageBegin + "\n" + f.block() + pageEnd
	before, rest, ok := strings.Cut(old, pageBegin)
	if !ok {
		return strings.TrimRight(old, "\n") + "\n\n" + block + "\n"
	}
	_, after, _ := strings.Cut(rest, pageEnd)
	return before + block + after
}

func (f *Results) block() string {
	var b strings.Builder
	b.WriteString("\n")
	for _, part := range []func(*strings.Builder){f.single, f.sections} {
		part(&b)
	}
	return b.String()
}

// single writes the single-node results of Gesta and its peers.
func (f *Results) single(b *strings.Builder) {
	if len(f.Systems) == 0 {
		return
	}
	for _, part := range []func(*strings.Builder){f.conditions, f.resultsTable, f.comparisonTable, f.use, f.disks, f.skipped} {
		part(b)
	}
}

func (f *Results) conditions(b *strings.Builder) {
	m, s := f.Machine, f.Settings
	b.WriteString("## Single node\n\n")
	fmt.Fprintf(b, "| | |\n|---|---|\n")
	fmt.Fprintf(b, "| Hardware | %s; %d cores, shared by client and server; %.0f GiB; %s; Linux %s |\n", m.CPU, m.Cores, float64(m.Memory)/(1<<30), m.FileSystem, m.Kernel)
	var versions []string
	for _, v := range f.Versions {
		versions = append(versions, v.Name+" "+v.Version)
	}
	fmt.Fprintf(b, "| Versions | %s |\n", strings.Join(versions, "; "))
	fmt.Fprintf(b, "| Runs | %d rounds of %v s, each after %v s of warm-up |\n", s.Rounds, s.Measure, s.Warmup)
	fmt.Fprintf(b, "| Command | `%s` |\n\n", s.Command)
	if s.Quick {
		b.WriteString("**This was a smoke test. Its results are not meaningful.**\n\n")
	}
	noteBusyMachine(b, m.BusyCores)
}

func noteBusyMachine(b *strings.Builder, busyCores float64) {
	if busyCores > IdleCores {
		fmt.Fprintf(b, "The machine was not idle: %.1f cores were busy at the start.\n\n", busyCores)
	}
}

func (f *Results) resultsTable(b *strings.Builder) {
	b.WriteString("### Throughput and latency\n\n" + resultsHeader)
	for _, check := range f.Checks() {
		check.write(b)
	}
	b.WriteString("\n")
	f.memoryNote(b)
	f.verified(b)
}

const resultsHeader = "| Workload | Median | Min … max | Relative to baseline |\n|---|--:|--:|---|\n"

// write adds the result to a table that starts with resultsHeader.
func (b Check) write(to *strings.Builder) {
	fmt.Fprintf(to, "| %s | %s | %s | %s |\n", b.Workload, b.value(), span(b.Value), b.ratio())
}

// Targets returns a table that compares the results with the project's performance targets. It is meant for the
// developer who runs the benchmarks and is not part of the page.
func (f *Results) Targets() string {
	var b strings.Builder
	b.WriteString("| Section | Workload | Median | Min … max | Target | Ratio | Verdict |\n|---|---|--:|--:|---|---|---|\n")
	write := func(section string, check Check) {
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s | %s | %s |\n",
			section, check.Workload, check.value(), span(check.Value), check.Target, check.ratio(), check.verdict())
	}
	if len(f.Systems) > 0 {
		for _, check := range f.Checks() {
			write("single", check)
		}
	}
	for _, c := range layouts {
		s := f.Section(c.name)
		for _, r := range c.rows {
			if s != nil && !r.target.isZero() {
				write(c.name, r.result(s))
			}
		}
	}
	return b.String()
}

func (b Check) value() string {
	if b.Value.N == 0 {
		return "–"
	}
	return number(b.Value.Median) + " " + b.Unit
}

func (b Check) ratio() string {
	if b.Baseline == "" || b.Ratio.N == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f (%.2f … %.2f) × %s", b.Ratio.Median, b.Ratio.Min, b.Ratio.Max, b.Baseline)
}

func (b Check) verdict() string {
	switch {
	case !b.Measured:
		return "not measured"
	case b.Met:
		return "met"
	}
	return "**missed**"
}

func (f *Results) memoryNote(b *strings.Builder) {
	var after []float64
	for _, m := range f.Memory {
		after = append(after, float64(m.After)/mib)
	}
	if s := stat(after); s.Median > 0 {
		fmt.Fprintf(b, "Resident memory is %s MiB after the runs with 1 and 64 callers.\n", number(s.Median))
	}
}

// verified writes how many acknowledged events were verified, and any mismatches.
func (f *Results) verified(b *strings.Builder) {
	acknowledged, bad := uint64(0), 0
	for _, s := range f.Samples {
		if s.System == Gesta {
			acknowledged += s.Acknowledged
		}
		if !s.Verified {
			bad++
			fmt.Fprintf(b, "**%s, %s, round %d: acknowledged %d, stored %d.**\n", s.System, s.Workload, s.Round, s.Acknowledged, s.Stored)
		}
	}
	if bad == 0 {
		fmt.Fprintf(b, "All acknowledged events (%s for Gesta) were counted after the runs, and none was missing.\n", withCommas(float64(acknowledged)))
	}
	b.WriteString("\n")
}

func (f *Results) comparisonTable(b *strings.Builder) {
	b.WriteString("### Comparison with etcd, JetStream and PostgreSQL\n\nAcknowledged single-event appends per second.\n\n")
	b.WriteString("![Appends per second, by system](benchmarks.svg)\n\n")
	b.WriteString("| System | Durability | 64 callers | Min … max | p99 | 256 callers | Min … max | p99 |\n|---|---|--:|--:|--:|--:|--:|--:|\n")
	for _, s := range f.Systems {
		fmt.Fprintf(b, "| %s | %s |", s.Title, s.Durability)
		for _, workload := range []string{Append64, Append256} {
			r := statOf(f.rates(s.Name, workload))
			if r.N == 0 {
				b.WriteString(" – | – | – |")
				continue
			}
			fmt.Fprintf(b, " %s | %s | %s ms |", number(r.Median), span(r), number(statOf(f.byRound(s.Name, workload, p99)).Median))
		}
		b.WriteString("\n")
	}
	b.WriteString("\n")
}

func (f *Results) use(b *strings.Builder) {
	b.WriteString("### Resource usage\n\nMedian CPU usage and log writes. A log write is one synced batch.\n\n")
	b.WriteString("| System | Workload | Per second | Server cores | Client cores | Server CPU per event | Log writes/s | Events per write | Mean write time |\n|---|---|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, row := range f.workloads() {
		of := func(value func(Sample) float64) float64 {
			return statOf(f.byRound(row.System, row.Workload, value)).Median
		}
		r, server := of(rate), of(func(s Sample) float64 { return s.Usage.ServerCores })
		writes := of(func(s Sample) float64 { return s.Usage.Writes })
		fmt.Fprintf(b, "| %s | %s | %s | %.2f | %.2f |", f.title(row.System), row.Workload, number(r), server, of(func(s Sample) float64 { return s.Usage.ClientCores }))
		fmt.Fprintf(b, " %s |", unless(r == 0, func() string { return fmt.Sprintf("%.2f µs", server/r*1e6) }))
		fmt.Fprintf(b, " %s | %s | %s |\n", unless(writes == 0, func() string { return number(writes) }), unless(writes == 0, func() string { return number(r / writes) }),
			unless(writes == 0, func() string { return fmt.Sprintf("%.3f ms", of(func(s Sample) float64 { return s.Usage.WriteMs })) }))
	}
	b.WriteString("\n")
}

func unless(absent bool, text func() string) string {
	if absent {
		return ""
	}
	return text()
}

func (f *Results) title(system string) string {
	for _, s := range f.Systems {
		if s.Name == system {
			return s.Title
		}
	}
	return system
}

// workloads returns one sample for each measured workload, in order of first appearance.
func (f *Results) workloads() []Sample {
	var all []Sample
	seen := map[string]bool{}
	for _, system := range f.Systems {
		for _, s := range f.Samples {
			if name := s.System + " " + s.Workload; s.System == system.Name && !seen[name] {
				seen[name] = true
				all = append(all, s)
			}
		}
	}
	return all
}

func (f *Results) disks(b *strings.Builder) {
	b.WriteString("### Disk baseline\n\n`gesta bench disk` runs between measurements. It times fdatasync after a 4 KiB overwrite in a\nzero-filled file, and zero-filling plus writing 64 MiB files.\n\n")
	b.WriteString("| | Median | Min … max | Probes |\n|---|--:|--:|--:|\n")
	var syncs, fills []float64
	for _, d := range f.Disk {
		syncs, fills = append(syncs, d.Syncs), append(fills, d.Fill)
	}
	for _, row := range []struct {
		name string
		Stat
	}{{"fdatasync/s", stat(syncs)}, {"zero-fill plus write, MiB/s", stat(fills)}} {
		fmt.Fprintf(b, "| %s | %s | %s | %d |\n", row.name, number(row.Median), span(row.Stat), row.N)
	}
	b.WriteString("\n")
}

func (f *Results) skipped(b *strings.Builder) {
	if len(f.Skipped) == 0 {
		return
	}
	b.WriteString("### Skipped or failed\n\n")
	for _, s := range f.Skipped {
		fmt.Fprintf(b, "- %s\n", s)
	}
	b.WriteString("\n")
}

func span(s Stat) string {
	if s.N < 2 {
		return ""
	}
	return number(s.Min) + " … " + number(s.Max)
}

// number formats v with at least three significant digits, grouping the digits of large values.
func number(v float64) string {
	switch {
	case v >= 100:
		return withCommas(v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.2f", v)
}

func withCommas(v float64) string {
	s := fmt.Sprintf("%.0f", v)
	for at := len(s) - 3; at > 0; at -= 3 {
		s = s[:at] + "," + s[at:]
	}
	return s
}
