//go:build linux

// Aggregatebench measures the CPU time that a server spends on aggregate queries, relative to PostgreSQL and to another
// binary of Gesta. It fails if their results differ. docs/benchmarks.md describes the method.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gesta-db/gesta/bench/pagila"
	"github.com/gesta-db/gesta/bench/rounds"
)

const (
	// minSample is how long a query is repeated for one sample.
	minSample = 200 * time.Millisecond
	// The concurrent writer replaces writeRows random orders after each writeInterval.
	writeRows     = 20
	writeInterval = 50 * time.Millisecond
)

type bench struct {
	rounds int
	orders orderSet
	// The first database is measured. The others are baselines, and have names.
	databases []database
	names     []string
}

func main() {
	b := &bench{orders: orderSet{rows: 100_000}}
	binary := flag.String("gesta", "bin/gesta", "the server's `binary`")
	base := flag.String("base", "", "another `binary` to compare with")
	dump := flag.String("pagila", "", "a `file` with Pagila's data, to measure its reports too")
	large := flag.Bool("large", false, "use orders that fill the page cache ten times, without PostgreSQL or a writer")
	flag.IntVar(&b.rounds, "rounds", 5, "the number of samples of each query")
	flag.Parse()
	if *large {
		b.orders = orderSet{rows: 550_000, noteBytes: 900}
	}
	ctx := context.Background()
	err := b.start(ctx, *binary, *base, !*large)
	if err == nil {
		err = b.run(ctx, *dump, !*large)
	}
	for _, db := range b.databases {
		db.stop()
	}
	if err != nil {
		log.Fatal(err)
	}
}

func (b *bench) start(ctx context.Context, binary, base string, withPostgres bool) error {
	if b.rounds < 1 {
		return errors.New("-rounds must be at least 1")
	}
	add := func(name string, start func() (database, error)) error {
		db, err := start()
		if err == nil {
			b.databases = append(b.databases, db)
			b.names = append(b.names, name)
		}
		return err
	}
	err := add("", func() (database, error) { return startGesta(ctx, binary) })
	if err == nil && withPostgres {
		err = add("PostgreSQL", func() (database, error) { return startPostgres(ctx) })
	}
	if err == nil && base != "" {
		err = add("base", func() (database, error) { return startGesta(ctx, base) })
	}
	return err
}

func (b *bench) run(ctx context.Context, dump string, withWriter bool) error {
	var loading errgroup.Group
	for _, db := range b.databases {
		loading.Go(func() error { return b.load(ctx, db, dump) })
	}
	if err := loading.Wait(); err != nil {
		return err
	}
	time.Sleep(3 * time.Second) // the servers update their statistics in the background

	fmt.Println("| Query | CPU time, ms | Relative to baseline |\n|---|--:|---|")
	err := b.compare(ctx, "orders", orderReports, false)
	if err == nil {
		err = b.compare(ctx, "", []pagila.Report{orderLookup}, false)
	}
	if err == nil && dump != "" {
		err = b.compare(ctx, "Pagila", pagila.Reports, false)
	}
	if err == nil && withWriter { // last, because it leaves dead rows in PostgreSQL
		err = b.compare(ctx, "orders with a writer", orderReports, true)
	}
	if err != nil {
		return err
	}
	return b.printMemory()
}

func (b *bench) load(ctx context.Context, db database, dump string) error {
	var batch []order
	for i := range b.orders.rows {
		batch = append(batch, b.orders.order(i, 0))
		if len(batch) < 250 && i < b.orders.rows-1 {
			continue
		}
		if err := db.write(ctx, batch); err != nil {
			return err
		}
		batch = nil
	}
	if err := db.indexOrders(ctx); err != nil || dump == "" {
		return err
	}
	tables, err := pagila.Read(dump)
	for _, t := range tables {
		err = errors.Join(err, db.load(ctx, t))
	}
	return err
}

// compare prints a row for each report, and one for their geometric mean unless the title is empty.
func (b *bench) compare(ctx context.Context, title string, reports []pagila.Report, withWriter bool) error {
	means := b.newSamples(1)
	for _, r := range reports {
		samples, err := b.sampleAll(ctx, r.SQL, withWriter)
		if err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
		b.print(r.Name, samples)
		for i := range samples {
			for round, ms := range samples[i] {
				means[i][round] *= math.Pow(ms, 1/float64(len(reports)))
			}
		}
	}
	if title != "" {
		b.print("**"+title+", geometric mean**", means)
	}
	return nil
}

// newSamples returns a value for each database and round.
func (b *bench) newSamples(value float64) (samples [][]float64) {
	for range b.databases {
		samples = append(samples, slices.Repeat([]float64{value}, b.rounds))
	}
	return samples
}

// sampleAll checks that the databases agree on a query, and then samples it. They take turns at going first.
func (b *bench) sampleAll(ctx context.Context, sql string, withWriter bool) (samples [][]float64, err error) {
	var want string
	for i, db := range b.databases {
		rows, err := db.query(ctx, sql)
		if err != nil {
			return nil, err
		}
		if got := pagila.FormatRows(rows); i == 0 {
			want = got
		} else if got != want || len(rows) == 0 {
			return nil, fmt.Errorf("%s returned %.300s, but Gesta %.300s", b.names[i], got, want)
		}
	}
	samples = b.newSamples(0)
	for round := range b.rounds {
		for turn := range b.databases {
			i := (round + turn) % len(b.databases)
			if samples[i][round], err = b.sample(ctx, b.databases[i], sql, withWriter); err != nil {
				return nil, err
			}
		}
	}
	return samples, nil
}

// sample returns the server's CPU time for each run of a query in milliseconds, including that of the writes.
func (b *bench) sample(ctx context.Context, db database, sql string, withWriter bool) (ms float64, err error) {
	before, err := cpuTime(db)
	if err != nil {
		return 0, err
	}
	done := make(chan struct{})
	var writer errgroup.Group
	if withWriter {
		writer.Go(func() error { return b.writeUntil(ctx, db, done) })
	}
	runs := 0
	for began := time.Now(); err == nil && time.Since(began) < minSample; runs++ {
		_, err = db.query(ctx, sql)
	}
	close(done)
	if err := errors.Join(err, writer.Wait()); err != nil {
		return 0, err
	}
	after, err := cpuTime(db)
	return (after - before).Seconds() * 1000 / float64(runs), err
}

func (b *bench) writeUntil(ctx context.Context, db database, done <-chan struct{}) error {
	for {
		var batch []order
		first := rand.IntN(b.orders.rows)
		for i := range writeRows { // the stride spreads them over distinct pages
			batch = append(batch, b.orders.order((first+i*997)%b.orders.rows, rand.IntN(10)))
		}
		if err := db.write(ctx, batch); err != nil {
			return err
		}
		select {
		case <-done:
			return nil
		case <-time.After(writeInterval):
		}
	}
}

func (b *bench) print(name string, samples [][]float64) {
	var relative []string
	for i := 1; i < len(samples); i++ {
		var ratios []float64
		for round, ms := range samples[0] {
			ratios = append(ratios, ms/samples[i][round])
		}
		relative = append(relative, rounds.Summarize(ratios, 2)+" × "+b.names[i])
	}
	fmt.Printf("| %s | %s | %s |\n", name, rounds.Summarize(samples[0], 2), strings.Join(relative, "; "))
}

func (b *bench) printMemory() error {
	for i, db := range b.databases {
		if _, isGesta := db.(*gesta); !isGesta {
			continue
		}
		mib, err := residentMiB(db)
		if err != nil {
			return err
		}
		fmt.Printf("RssAnon of %s at the end: %.0f MiB\n", cmp.Or(b.names[i], "Gesta"), mib)
	}
	return nil
}
