//go:build linux

// Growth measures how the cost of routine operations depends on the amount of stored data.
//
// By default, it runs each operation on two nodes, one of which stores ten times as much as the other. With
// -installation, it takes one large node through a series of steps under a steady load. A later run with the same
// directory continues after the last finished step. docs/benchmarks.md describes the method.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"syscall"
)

type config struct {
	binary, dir, cgroup string
	rows                int
	only                *regexp.Regexp
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() (err error) {
	c := config{only: regexp.MustCompile("")}
	flag.StringVar(&c.binary, "gesta", "bin/gesta", "the server's binary")
	flag.StringVar(&c.dir, "dir", "bin/growth", "the directory for the nodes' data")
	flag.StringVar(&c.cgroup, "cgroup", "", "with -installation, a control group below which each node gets a memory cap")
	flag.IntVar(&c.rows, "rows", 0, "the rows of the smaller node (default 30000), or of the installation (default 1000000)")
	flag.TextVar(c.only, "only", c.only, "a regular expression that selects operations or steps")
	installation := flag.Bool("installation", false, "run the steps of a large installation")
	flag.Parse()
	if c.rows < 0 || c.rows%1000 != 0 {
		return errors.New("-rows must be a positive multiple of 1000")
	}
	if c.dir, err = filepath.Abs(c.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if *installation {
		c.rows = cmp.Or(c.rows, 1_000_000)
		return runInstallation(ctx, c)
	}
	c.rows = cmp.Or(c.rows, 30_000)
	return compareSizes(ctx, c)
}
