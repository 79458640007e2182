package actionadmin

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/action/outbox"
	"github.com/gesta-db/gesta/internal/event/action"
)

// memoryLog is an actionLog that counts its work. The entry at index i has the offset i+1.
type memoryLog struct {
	entries        []*outbox.Entry
	ended          map[uint64]bool
	reads, lookups int
	fail           func() bool
}

var errInjected = errors.New("injected")

func (l *memoryLog) add(command, onFailure string) uint64 {
	a := action.Action{From: action.Entity{Kind: "sender"}, To: action.Entity{Kind: "target"}, Command: command, OnFailure: onFailure}
	l.entries = append(l.entries, &outbox.Entry{Action: a, Offset: uint64(len(l.entries) + 1)})
	return uint64(len(l.entries))
}

func (l *memoryLog) read(_ context.Context, after uint64, visit func(*outbox.Entry) error) error {
	for _, e := range l.entries[after:] {
		if l.reads++; l.reads%100 == 0 && l.fail() {
			return errInjected
		}
		if err := visit(e); err == errStop {
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (l *memoryLog) pending(_ context.Context, entries []*outbox.Entry) ([]*outbox.Entry, error) {
	if l.lookups += len(entries); l.fail() {
		return nil, errInjected
	}
	return slices.DeleteFunc(slices.Clone(entries), func(e *outbox.Entry) bool { return l.ended[e.Offset] }), nil
}

// Searches agree with a scan of all entries, also after searches that failed partway.
func TestCommandIndexAgainstScan(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		log := &memoryLog{ended: map[uint64]bool{}, fail: func() bool { return random.IntN(20) == 0 }}
		index, name := &commandIndex{spans: map[commandUse]*offsetSpan{}}, func() string { return fmt.Sprint(random.IntN(6)) }
		for range 30 {
			for range random.IntN(300) {
				log.ended[log.add(name(), []string{"", name()}[random.IntN(2)])] = random.IntN(100) > 0
			}
			kind, declared := []string{"sender", "target"}[random.IntN(2)], name()
			wanted := func(u commandUse) bool { return u.kind == kind && u.command != declared }
			var want []string
			for _, e := range log.entries {
				log.ended[e.Offset] = log.ended[e.Offset] || random.IntN(4) == 0
				for _, u := range usesOf(e) {
					if !log.ended[e.Offset] && u.command != "" && wanted(u) && !slices.Contains(want, u.command) {
						want = append(want, u.command)
					}
				}
			}
			got, err := index.search(t.Context(), log, wanted)
			slices.Sort(got)
			if slices.Sort(want); err == nil && !slices.Equal(got, want) {
				t.Fatalf("seed %d: found %v, want %v", seed, got, want)
			}
		}
	}
}

// Only the first search depends on the number of entries, and only missing commands cost lookups.
func TestCommandIndexCost(t *testing.T) {
	const entries = 100_000
	log := &memoryLog{ended: map[uint64]bool{}, fail: func() bool { return false }}
	for i := range entries {
		log.ended[log.add([]string{"Ended", "Pending"}[i%2], "")] = i%2 == 0
	}
	index := &commandIndex{spans: map[commandUse]*offsetSpan{}}
	for _, step := range []struct {
		missing        string
		reads, lookups int
	}{{"", entries, 0}, {"", 0, 0}, {"Pending", lookupBatch, lookupBatch}, {"Ended", entries, entries / 2}, {"Ended", 0, 0}} {
		log.reads, log.lookups = 0, 0
		found, err := index.search(t.Context(), log, func(u commandUse) bool { return u.command == step.missing })
		if err != nil || len(found) > 0 != (step.missing == "Pending") || log.reads > step.reads || log.lookups > step.lookups {
			t.Errorf("%+v: found %v (%v) with %d reads and %d lookups", step, found, err, log.reads, log.lookups)
		}
	}
}
