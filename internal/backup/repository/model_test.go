package repository

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestModel runs random histories of writes, erasures, trims, outages, damage and expiry. Every time that the catalog
// offers must restore to the model's state, expiry must not take away a time in the window or a point, and in the end
// no object may contain an erased event.
func TestModel(t *testing.T) {
	testkit.Slow(t, "restores hundreds of states")
	for seed := range testkit.Seeds(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &model{rand: rand.New(rand.NewPCG(uint64(seed), 0)), points: map[string][]uint64{}, damage: seed%2 == 1}
			m.cluster = newCluster(t, 1+m.rand.IntN(2), "")
			m.policy = Policy{Window: time.Duration(1+m.rand.IntN(12)) * time.Hour}
			m.ship()
			for range 150 {
				m.step()
			}
			m.finish()
		})
	}
}

type model struct {
	*cluster
	rand   *rand.Rand
	policy Policy
	damage bool
	points map[string][]uint64 // the offsets of each point
	erased []string
	times  []time.Time // times at which something happened
}

func (m *model) step() {
	m.now = m.now.Add(time.Duration(1 + m.rand.Int64N(int64(40*time.Minute))))
	s := m.shards[m.rand.IntN(len(m.shards))]
	switch n := m.rand.IntN(100); {
	case n < 50:
		m.write(s, 1+m.rand.IntN(6))
	case n < 58:
		m.eraseRandom(s)
	case n < 62:
		m.trim(s)
	case n < 66:
		m.append(s, 0, nil)
	case n < 72:
		m.metaChanged = true
	case n < 73 && len(m.shards) < 3:
		m.write(m.addShard(), 2)
	case n < 74: // the shard continues under a new history
		s.id.History++
		m.metaChanged = true
		m.ship()
	case n < 77:
		m.createPoint()
	case n < 81 && m.damage:
		m.damageRandom()
	case n < 84: // an upload that no checkpoint names
		m.upload()
	default:
		m.checkExpiry()
	}
	m.times = append(m.times, m.now)
	if m.rand.IntN(3) > 0 {
		m.times = append(m.times, m.ship())
	}
}

func (m *model) eraseRandom(s *testShard) {
	index := s.begin + m.rand.Uint64N(s.end.Index-s.begin+1)
	_, isRemoval := s.trims[index]
	if _, erased := s.removed[index]; erased || isRemoval || s.entries[index-1].Data == nil {
		return
	}
	m.erase(s, index)
	m.erased = append(m.erased, eventText(s, index))
	m.commit(Checkpoint{Erasures: []Erasure{{Shard: s.id.Shard, Erasure: event.Erasure{Topic: "t", Key: fmt.Sprint(index), Requested: m.now}}}})
}

func (m *model) createPoint() {
	m.ship()
	if _, err := m.catalog.Plan(Target{}); err == nil {
		name := fmt.Sprint("point", len(m.points))
		m.commit(Checkpoint{CreatePoints: []string{name}})
		m.points[name] = m.offsetsAt(endOfTime)
	}
}

// damageRandom loses or corrupts an object, and verifies. It spares the objects of points.
func (m *model) damageRandom() {
	all := slices.Collect(m.catalog.objects())
	o := all[m.rand.IntN(len(all))]
	for name := range m.points {
		if slices.ContainsFunc(m.plan(Target{Point: name}).Objects(), func(used Object) bool { return used.Key == o.Key }) {
			return
		}
	}
	if o.Damaged {
		return
	}
	if m.rand.IntN(2) == 0 {
		m.store.Lose(o.Key)
	} else {
		m.store.Corrupt(o.Key)
	}
	if v := m.verify(true); !v.found(o.Key) {
		m.t.Fatalf("the verification did not find %s", o.Key)
	}
	m.checkRanges()
	m.ship()
}

// probes returns the times at which plans are most likely to change.
func (m *model) probes(ranges []Range) (probes []time.Time) {
	times := slices.Clone(m.times[max(len(m.times)-60, 0):])
	for _, r := range ranges {
		times = append(times, r.From, r.To)
	}
	for _, t := range times {
		probes = append(probes, t.Add(-2*time.Millisecond), t.Add(-1), t, t.Add(1))
	}
	return probes
}

// checkRanges checks that Plan succeeds exactly within the ranges, and restores some of those times.
func (m *model) checkRanges() []Range {
	ranges := m.catalog.Ranges()
	var restorable []time.Time
	for _, t := range m.probes(ranges) {
		_, err := m.catalog.plan(Target{Time: t})
		if (err == nil) != inRanges(ranges, t) {
			m.t.Fatalf("the ranges are %v, but planning %s returns %v", ranges, t, err)
		}
		if err == nil {
			restorable = append(restorable, t)
		}
	}
	if len(restorable) > 0 {
		m.checkTime(ranges[0].From)
		m.checkTime(restorable[m.rand.IntN(len(restorable))])
	}
	return ranges
}

func (m *model) checkExpiry() {
	before := m.catalog.Ranges()
	var running *Plan
	if len(before) > 0 {
		running = m.plan(Target{Time: before[0].From})
	}
	// Expiry overlaps the rounds, so its result is committed to a later catalog.
	expiry, err := m.repo.Expire(m.t.Context(), m.catalog, m.policy)
	must(m.t, err)
	m.write(m.shards[0], m.rand.IntN(3))
	m.ship()
	before = m.catalog.Ranges()
	m.commit(Checkpoint{Expiry: expiry})
	after := m.checkRanges()
	for _, t := range m.probes(before) {
		if inRanges(before, t) && !inRanges(after, t) && (m.now.Sub(t) <= m.policy.Window || t.Equal(before[len(before)-1].To)) {
			m.t.Fatalf("expiry changed the ranges from %v to %v", before, after)
		}
	}
	if running != nil {
		m.restore(running)
	}
	for _, name := range slices.Sorted(maps.Keys(m.points)) {
		want := m.points[name]
		m.wantOffsets(Target{Point: name}, append(want, make([]uint64, len(m.shards)-len(want))...)...)
	}
	if loaded := m.load(testTimeline); dump(loaded) != dump(m.catalog) {
		m.t.Fatalf("the loaded catalog differs:\n%s\n%s", dump(loaded), dump(m.catalog))
	}
}

func (m *model) finish() {
	m.ship()
	m.ship() // a rewritten segment follows its removal record
	m.wantOffsets(Target{}, m.offsetsAt(endOfTime)...)
	erasures := len(m.catalog.Erasures)
	m.commit(Checkpoint{DeletePoints: slices.Collect(maps.Keys(m.points))})
	m.idle(m.policy.Lifetime(), time.Hour, m.policy)
	if holders := m.holders(m.erased...); len(holders) > 0 {
		m.t.Fatalf("erased events remain in %v", holders)
	}
	m.wantOffsets(Target{}, m.offsetsAt(endOfTime)...)
	if ranges := m.checkRanges(); len(ranges) != 1 || len(m.load(testTimeline).Erasures) != erasures {
		m.t.Fatalf("the ranges are %v, or erasures have expired", ranges)
	}
}

// dump returns a catalog's state as text.
func dump(c *Catalog) string {
	state := []any{c.Sequence, c.Time, c.Since, c.Expired, c.Verified, c.hash, c.verifications}
	for _, chain := range c.Chains {
		state = append(state, chain.End)
	}
	text, _ := json.Marshal(append(state, inventoryDocument{c.Chains, c.Metas, c.Cursors, c.Points, c.Erasures, c.garbage, c.Owners}))
	return string(text)
}
