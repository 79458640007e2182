package main

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/peer"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

// describe records the settings, the versions and the machine.
func (b *bench) describe(ctx context.Context) {
	f := &b.results
	f.Started = time.Now().UTC().Truncate(time.Second)
	f.Settings = report.Settings{Command: b.command(), Rounds: b.rounds, Warmup: b.warmup.Seconds(), Measure: b.measure.Seconds(), Streams: b.streams, Quick: b.quick}
	f.Machine = machine(b.data)
	f.Machine.BusyCores = b.busyCores
	f.Systems = []report.System{{Name: report.Gesta, Title: "Gesta", Durability: "fdatasync before the ack, group commit", Syncs: true}}
	for _, k := range b.kinds {
		f.Systems = append(f.Systems, report.System{Name: k.Name, Title: k.Title, Durability: k.Durability, Syncs: k.Syncs})
	}
	f.Versions = b.versions(ctx, strings.TrimPrefix(b.version, "gesta "))
}

func (b *bench) command() string {
	if len(os.Args) == 1 {
		return "make bench"
	}
	return "make bench ARGS='" + strings.Join(os.Args[1:], " ") + "'"
}

func (b *bench) versions(ctx context.Context, own string) []report.Version {
	all := []report.Version{{Name: "Gesta", Version: own}}
	if info, err := buildinfo.ReadFile(b.binary); err == nil {
		all = append(all, report.Version{Name: "Go", Version: strings.TrimPrefix(info.GoVersion, "go")})
	}
	if !b.peers {
		return all
	}
	for _, p := range []struct{ name, program, module string }{
		{"etcd", "etcdserver", "go.etcd.io/etcd/server/v3"},
		{"nats-server", "natsserver", "github.com/nats-io/nats-server/v2"},
		{"clients: etcd", "run", "go.etcd.io/etcd/client/v3"},
		{"nats.go", "run", "github.com/nats-io/nats.go"},
		{"pgx", "run", "github.com/jackc/pgx/v5"},
	} {
		if v := linkedVersion(filepath.Join(b.tools, p.program), p.module); v != "" {
			all = append(all, report.Version{Name: p.name, Version: v})
		}
	}
	if bin := peer.PostgresBin(); bin != "" {
		out, _ := exec.CommandContext(ctx, filepath.Join(bin, "postgres"), "--version").Output()
		_, v, _ := strings.Cut(strings.TrimSpace(string(out)), ") ")
		all = append(all, report.Version{Name: "PostgreSQL", Version: v})
	}
	return all
}

// linkedVersion returns the version of a module linked into a program.
func linkedVersion(program, module string) string {
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return ""
	}
	for _, d := range info.Deps {
		if d.Path == module {
			return d.Version
		}
	}
	return ""
}

// machine returns a description of the machine. Most details are available only on Linux.
func machine(dir string) report.Machine {
	m := report.Machine{CPU: procValue("/proc/cpuinfo", "model name"), Cores: runtime.NumCPU(), Kernel: runtime.GOOS}
	if m.CPU == "" {
		m.CPU = runtime.GOARCH
	}
	kib, _ := strconv.ParseInt(strings.TrimSuffix(procValue("/proc/meminfo", "MemTotal"), " kB"), 10, 64)
	m.Memory = kib << 10
	if b, err := os.ReadFile("/proc/sys/kernel/osrelease"); err == nil {
		m.Kernel = strings.TrimSpace(string(b))
	}
	m.FileSystem = fileSystem(dir)
	return m
}

// awaitIdle waits up to three minutes for a second in which the machine is idle, and records the last CPU usage. The load
// average would not do, because it reflects the preceding build or part for minutes.
func (b *bench) awaitIdle(ctx context.Context) error {
	end := time.Now().Add(3 * time.Minute)
	for {
		before := machineCPU()
		if err := sleep(ctx, time.Second); err != nil {
			return err
		}
		b.busyCores = (machineCPU() - before).Seconds()
		if b.busyCores <= report.IdleCores || time.Now().After(end) {
			return nil
		}
		fmt.Fprintf(os.Stderr, "waiting for the machine to become idle: %.1f cores are busy\n", b.busyCores)
	}
}

// machineCPU returns the CPU time of all processes since boot, or 0 if it is unavailable.
func machineCPU() time.Duration {
	const tick = 10 * time.Millisecond // USER_HZ
	stat, _ := os.ReadFile("/proc/stat")
	var user, nice, system int64
	if _, err := fmt.Sscanf(string(stat), "cpu %d %d %d", &user, &nice, &system); err != nil {
		return 0
	}
	return time.Duration(user+nice+system) * tick
}

// procValue returns the value in the first "name: value" line of a file.
func procValue(file, name string) string {
	b, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(b)) {
		if key, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// fileSystem returns the file system that holds dir, which is the mount with the longest matching path.
func fileSystem(dir string) string {
	b, _ := os.ReadFile("/proc/self/mounts")
	best, name := "", ""
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		if len(f) < 4 || len(f[1]) < len(best) || !strings.HasPrefix(dir+"/", strings.TrimSuffix(f[1], "/")+"/") {
			continue
		}
		best, name = f[1], fmt.Sprintf("%s on %s (%s)", f[2], f[0], f[3])
	}
	return name
}
