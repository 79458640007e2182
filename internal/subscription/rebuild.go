package subscription

import (
	"bytes"
	"context"
	"crypto/rand"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// A table is rebuilt by a subscription of its own: declared like the one whose table it is, with cursors of its own, and
// a table beside that one. Once it has everything that the live table has, its rows and cursors take the place of those
// in one transaction, and it is withdrawn. Whoever leads a lane of it looks to that, so it outlives nodes and callers.

// Rebuilder is a Ledger whose table can be filled anew while it is in use.
type Rebuilder interface {
	Ledger
	// Rebuildable fails where the table cannot be rebuilt. The notes say what does not follow by itself.
	Rebuildable(ctx context.Context) (notes []string, err error)
	// Shadow has the Ledger fill a table of that name, which is made like the declared one. It is called before
	// anything else.
	Shadow(name string)
	// Replace gives the declared table the rows of the one beside it, and the live subscription its cursors, in one
	// transaction, if nothing is behind then. It is true as well when that was done before.
	Replace(ctx context.Context, r Replacement) (done bool, err error)
	// Abandon removes the shadow table, and lets nobody make it again.
	Abandon(ctx context.Context, subscription string) error
}

// Replacement is a rebuilt table that is to take the place of the live one.
type Replacement struct {
	// Live and Rebuilt are the subscriptions as their lanes name them; both have as many Lanes in a shard.
	Live, Rebuilt string
	Lanes         int
}

// Soon is how many events a rebuilt table may be behind when the live one is held up for it.
const Soon = 10_000

// Behind says how many events the cursor of a rebuilt table has to go until it has everything that a live one has. What
// it holds back, and the live one does not, is no matter of time: then there is no end to it.
func Behind(live, rebuilt []byte) (events uint64, err error) {
	var was, now Cursor
	for _, c := range []struct {
		at   *Cursor
		kept []byte
	}{{&was, live}, {&now, rebuilt}} {
		if len(c.kept) == 0 {
			continue
		}
		if err := c.at.Fold(c.kept); err != nil {
			return 0, err
		}
	}
	for p := range now.Holds {
		if _, too := was.Holds[p]; !too {
			return math.MaxUint64, nil
		}
	}
	reached := max(was.Position.Offset, was.Reached)
	return reached - min(now.Position.Offset, reached), nil
}

// rebuildSuffix makes the name of the subscription that rebuilds another one's table. People cannot declare such names.
const rebuildSuffix = "@rebuild"

// rebuilds gives the subscription whose table another one rebuilds.
func rebuilds(name string) (live string, is bool) { return strings.CutSuffix(name, rebuildSuffix) }

// rebuildable looks whether a subscription's table can be rebuilt, by the lanes that are led here, and counts the events
// that it takes.
func (m *Subscriptions) rebuildable(ctx context.Context, name string) (events uint64, notes []string, err error) {
	for i, r := range m.led(name, nil) {
		newest, err := m.newest(ctx, r)
		if err != nil {
			return 0, nil, err
		}
		if r.lane.Number == 0 {
			events += newest - min(r.of.start(r.lane).Offset, newest)
		}
		if i > 0 {
			continue
		}
		err = m.withLedger(r, func(ledger Ledger) (err error) {
			of, can := ledger.(Rebuilder)
			if !can {
				return errs.New(errs.Invalid, "subscription %s does not write to a table; use `gesta subscriptions restart` to redeliver events", name)
			}
			if notes, err = of.Rebuildable(ctx); err == nil {
				return nil
			}
			code := errs.Unavailable
			if errs.CodeOf(err) == errs.Invalid {
				code = errs.Invalid
			}
			return errs.New(code, "cannot rebuild the table of subscription %s: %w", name, err)
		})
		if err != nil {
			return 0, nil, err
		}
	}
	return events, notes, m.none(name, nil)
}

// abandonRebuild removes the table that a rebuild fills.
func (m *Subscriptions) abandonRebuild(ctx context.Context, name string) error {
	all := m.led(name, nil)
	if len(all) == 0 {
		return m.none(name, nil)
	}
	return m.withLedger(all[0], func(ledger Ledger) error { return ledger.(Rebuilder).Abandon(ctx, all[0].of.id) })
}

// mayRebuild refuses what no database has to be asked about.
func mayRebuild(live *resource.Resource, all []resource.Resource) error {
	refuse := func(format string, args ...any) error {
		return errs.New(errs.Invalid, "subscription "+live.Name+" "+format, args...)
	}
	spec, err := live.Subscription()
	if err != nil {
		return err
	}
	of := subscription{spec: spec}
	switch _, is := rebuilds(live.Name); {
	case is:
		return refuse("is itself a rebuild")
	case !of.exact():
		return refuse("does not write to a table; use `gesta subscriptions restart` to redeliver events")
	case of.counts():
		return refuse("uses custom statements and cannot be rebuilt; create another subscription that writes " +
			"to new tables, or pause this one, empty its tables and restart it with --emptied")
	case live.Paused || len(live.PausedLanes) > 0:
		return refuse("is paused: resume it first")
	case spec.Disabled:
		return refuse("is disabled (disabled: true)")
	}
	for i := range all {
		other, err := all[i].Subscription()
		if _, rebuild := rebuilds(all[i].Name); err != nil || rebuild || all[i].Name == live.Name {
			continue
		}
		if sameTable(spec.To, other.To) {
			return refuse("shares its table with subscription %s, whose rows would be lost: restart both instead", all[i].Name)
		}
	}
	return nil
}

func sameTable(a, b *resource.To) bool {
	switch {
	case a.Postgres != nil && b.Postgres != nil:
		return a.Postgres.URL == b.Postgres.URL && a.Postgres.Table.Table == b.Postgres.Table.Table
	case a.SQLite != nil && b.SQLite != nil:
		return a.SQLite.File == b.SQLite.File && a.SQLite.NodeID == b.SQLite.NodeID && strings.EqualFold(a.SQLite.Table.Table, b.SQLite.Table.Table)
	}
	return false
}

// rebuildOf declares the subscription that rebuilds another one's table. One that is under way stays.
func rebuildOf(live *resource.Resource) resource.Application {
	return resource.Application{Actor: "rebuild", Salt: strings.ToLower(rand.Text()[:8]), Items: []resource.Item{
		{
			Kind: live.Kind, Name: live.Name + rebuildSuffix, Spec: live.Version().Spec,
			From: live.From, Scopes: live.Scopes,
		},
	}}
}

const (
	// rebuildInterval is how often a rebuilt table is held against the live one. After each failure it takes twice as long:
	// the live table may have been held up.
	rebuildInterval    = time.Second
	rebuildMaxInterval = 5 * time.Minute
	// flushTimeout bounds what a lane is asked in between.
	flushTimeout = 5 * time.Second
)

// startReplacing runs replace beside a worker; the returned function ends it.
func (m *Subscriptions) startReplacing(ctx context.Context, r *running, w *worker) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	done.Go(func() {
		defer errs.Contain(ctx)
		m.replace(ctx, r, w)
	})
	return func() {
		cancel()
		done.Wait()
	}
}

// replace has a rebuilt table take the place of the live one, as soon as that can be.
func (m *Subscriptions) replace(ctx context.Context, r *running, w *worker) {
	for pause := rebuildInterval; sleep(ctx, pause); {
		err := m.tryReplace(ctx, r, w)
		if errs.Escalate(ctx, err) {
			return
		}
		if err != nil && ctx.Err() == nil {
			pause = min(2*pause, rebuildMaxInterval)
			r.set(w, "cannot switch to the rebuilt table yet: "+err.Error())
			continue
		}
		pause = rebuildInterval
		r.set(w, "")
	}
}

func (m *Subscriptions) tryReplace(ctx context.Context, r *running, w *worker) error {
	name, _ := rebuilds(r.name())
	live, declared := m.o.Store.Resource(resource.KindSubscription, name)
	mine, there := m.o.Store.Resource(resource.KindSubscription, r.name())
	table := w.src.Ledger.(Rebuilder)
	switch {
	case !there || mine.ID != r.of.id: // the lane is about to end
		return nil
	case !declared || len(mine.Versions) > 1 || !bytes.Equal(mine.Version().Spec, live.Version().Spec) || r.of.outdated(&mine):
		return m.redeclare(context.WithoutCancel(ctx), table, &mine, &live, declared)
	case live.Paused || len(live.PausedLanes) > 0:
		return errs.New(errs.Conflict, "subscription %s is paused: resume it", name)
	}
	// What no event moves stands in memory alone.
	asked, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	err := w.order(asked, func(c *Core) error {
		if c.health.stopped != "" {
			return errUndecided
		}
		c.writes.must = true
		return nil
	})
	if err != nil || r.lane.Number > 0 {
		return nil // its state says why
	}
	done, err := table.Replace(ctx, Replacement{Live: live.ID, Rebuilt: mine.ID, Lanes: r.of.lanes()})
	if err != nil || !done {
		return err
	}
	m.o.Logger.Info("switched to the rebuilt table", "subscription", name)
	return withdrawRebuild(ctx, m.o.Store, &mine)
}

// outdated reports whether events are read in another way than when a resource was declared.
func (s *subscription) outdated(r *resource.Resource) bool {
	return s.mark != 0 && s.reading.Since(s.spec.Reads, r.Version().Change)
}

// redeclare gives up a rebuild whose subscription is declared otherwise by now, or its events are read otherwise, and begins the next one if it is still
// declared at all.
func (m *Subscriptions) redeclare(ctx context.Context, table Rebuilder, mine, live *resource.Resource, again bool) error {
	if err := table.Abandon(ctx, mine.ID); err != nil {
		return err
	}
	if err := withdrawRebuild(ctx, m.o.Store, mine); err != nil || !again {
		return err
	}
	_, _, err := m.o.Store.Declare(ctx, rebuildOf(live))
	return err
}

// withdrawRebuild forgets a rebuild, unless somebody has. The next one has the same name, so it must still be the one that
// was looked at.
func withdrawRebuild(ctx context.Context, s Store, mine *resource.Resource) error {
	for {
		_, change, _ := s.Declared(mine.Kind)
		if now, there := s.Resource(mine.Kind, mine.Name); !there || now.ID != mine.ID {
			return nil
		}
		err := s.Withdraw(ctx, mine.Kind, mine.Name, &change)
		if code := errs.CodeOf(err); code == errs.NotFound {
			return nil
		} else if code != errs.Conflict {
			return err
		}
		if err := s.Refresh(ctx); err != nil {
			return err
		}
	}
}
