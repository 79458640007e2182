package verify

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// counts returns the numbers of missing, extra and different rows.
func counts(s *gestav1.TableVerification) [3]uint64 {
	return [3]uint64{s.GetMissing(), s.GetExtra(), s.GetDifferent()}
}

// differences describes the rows that a result names as differing, by ID.
func differences(t *testing.T, s *gestav1.TableVerification) map[int]string {
	found := map[int]string{}
	for _, row := range s.GetRows() {
		var key struct{ ID float64 }
		if err := json.Unmarshal([]byte(row.GetKey()), &key); err != nil {
			t.Fatal(err)
		}
		if row.GetKind() != Unverified {
			found[int(key.ID)] = row.GetKind() + strings.Join(row.GetColumns(), "")
		}
	}
	return found
}

// startWrites makes the source insert, update and delete the rows from 1 to n, while the target lags behind.
func (m *model) startWrites(n int) {
	rate, value := m.random.Float64()/4, 0
	m.step = func() {
		if m.random.Float64() > rate {
			return
		}
		value++
		switch number := 1 + m.random.IntN(n); m.random.IntN(8) {
		case 0:
			m.deliver(m.random.IntN(len(m.inFlight) + 1))
		case 1, 2:
			m.write(number, nil)
		default:
			m.write(number, &record{id: number, a: value})
		}
	}
}

// corrupt changes the target's copy of a row in a random way. It returns the expected description and counts.
func (m *model) corrupt(number int) (want string, total [3]uint64) {
	target := m.rows[targetSide]
	switch m.random.IntN(5) {
	case 0:
		delete(target, number)
		return Missing, [3]uint64{1, 0, 0}
	case 1:
		delete(m.rows[sourceSide], number)
		return Extra, [3]uint64{0, 1, 0}
	case 2:
		target[-number] = target[number] // a duplicate
		return Extra, [3]uint64{0, 1, 0}
	case 3:
		target[number], want = record{id: number, b: 1}, Different+"b"
	default:
		m.rows[sourceSide][number] = record{id: number, a: 1, b: 2}
		target[number], want = record{id: number, a: 2, b: 1}, Different+"ab"
	}
	if len(m.def.Key) == 0 {
		return "", [3]uint64{1, 1, 0}
	}
	return want, [3]uint64{0, 0, 1}
}

func TestFindsExactlyTheInjectedDifferencesDuringWrites(t *testing.T) {
	const rows, written = 400, 200
	for seed := range uint64(120) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			key, l := []string{"id"}, smallLimits
			if seed%3 == 0 {
				key = nil
			}
			if seed%5 == 0 {
				l.bytes *= 100
			}
			m := newModel(seed, rows, key...)
			want, total := map[int]string{}, [3]uint64{}
			for _, i := range m.random.Perm(rows - written)[:[]int{0, 1, 5, 70}[seed%4]] {
				what, n := m.corrupt(written + 1 + i)
				if key != nil {
					want[written+1+i] = what
				}
				total = [3]uint64{total[0] + n[0], total[1] + n[1], total[2] + n[2]}
			}
			m.startWrites(written)
			s := m.compare(t, l)
			if got := differences(t, s); counts(s) != total || s.GetPartial() || !maps.Equal(got, want) {
				t.Fatalf("got %v\nwant counts %v and rows %v", s, total, want)
			}
			state := Equal
			if total != [3]uint64{} {
				state = Different
			} else if s.GetUnverified() > 0 {
				state = Unverified
			}
			if s.GetState() != state {
				t.Errorf("state is %s, want %s", s.GetState(), state)
			}
		})
	}
}

func TestEqualTableNeedsOneScan(t *testing.T) {
	m := newModel(1, 2000, "id")
	if s := m.compare(t, smallLimits); s.GetState() != Equal || s.GetSourceRows() != 2000 || s.GetTargetRows() != 2000 || m.scans != 1 {
		t.Errorf("got %v after %d scans", s, m.scans)
	}
}

func TestChecksumsLocateFewDifferencesInFewScans(t *testing.T) {
	m := newModel(1, 10_000, "id") // 160 times the memory limit
	delete(m.rows[targetSide], 7)
	m.rows[targetSide][9] = record{id: 9, a: 1}
	if s := m.compare(t, smallLimits); counts(s) != [3]uint64{1, 0, 1} || s.GetPartial() || m.scans > 4 {
		t.Errorf("got %v after %d scans", s, m.scans)
	}
}

func TestWorkAndOutputAreBoundedIfAllRowsDiffer(t *testing.T) {
	m, l := newModel(1, 3000, "id"), smallLimits
	clear(m.rows[targetSide])
	l.differences, l.sampleRows = 100, 10
	s := m.compare(t, l)
	if s.GetState() != Different || !s.GetPartial() || s.GetMissing() < 100 || s.GetMissing() > 160 || len(s.GetRows()) != 10 {
		t.Errorf("got %v", s)
	}
}

func TestIncompleteComparisonIsNotEqual(t *testing.T) {
	m, l := newModel(1, 1000, "id"), smallLimits
	l.scans = 2
	m.before = func(side int, lookup bool) error { // every row is in flight during every scan
		for n := 1; n <= 1000 && !lookup && side == sourceSide; n++ {
			m.write(n, &record{id: n, a: m.scans + 1})
		}
		return nil
	}
	if s := m.compare(t, l); s.GetState() != Unverified {
		t.Errorf("got %v", s)
	}
}

func TestRowThatKeepsChangingIsUnverified(t *testing.T) {
	m := newModel(1, 3, "id")
	m.rows[targetSide][2] = record{id: 2, b: 1}
	m.step = func() { m.rows[sourceSide][2] = record{id: 2, a: m.rows[sourceSide][2].a + 1} }
	s := m.compare(t, smallLimits)
	if s.GetState() != Unverified || s.GetUnverified() != 1 || counts(s) != [3]uint64{} || len(s.GetRows()) != 1 {
		t.Errorf("got %v", s)
	}
}

func TestValueRevertedBetweenReadsIsEqual(t *testing.T) {
	m := newModel(1, 1, "id")
	m.before = func(int, bool) error { // for several rounds, the target is always read while it has the other value
		m.rows[targetSide][1] = record{id: 1, a: max(0, min(1, defaultLimits.stableRounds-m.catchUps))}
		return nil
	}
	if s := m.compare(t, defaultLimits); s.GetState() != Equal || m.catchUps < 3 {
		t.Errorf("got %v after %d rounds", s, m.catchUps)
	}
}

func TestFaultyLookupsHideNoDifference(t *testing.T) {
	unmatchable, failing := newModel(1, 10, "id"), newModel(1, 10, "id")
	unmatchable.unmatchable = 4
	failing.before = func(_ int, lookup bool) error {
		if lookup {
			return errors.New("invalid key")
		}
		return nil
	}
	for _, m := range []*model{unmatchable, failing} {
		delete(m.rows[targetSide], 4)
		if s := m.compare(t, smallLimits); differences(t, s)[4] != Missing {
			t.Errorf("got %v", s)
		}
	}
}

func TestReadErrors(t *testing.T) {
	mismatch := &tabledef.MismatchError{Reason: "no column"}
	for name, c := range map[string]struct {
		err      error
		attempts int
		want     string
	}{
		"missing column":    {mismatch, maxAttempts, Different},
		"column added late": {mismatch, 1, Equal},
		"unreachable":       {errors.New("refused"), maxAttempts, Unverified},
		"reconnected":       {errors.New("reset"), 1, Equal},
	} {
		m := newModel(1, 10, "id")
		m.before = func(side int, _ bool) error {
			if side == targetSide && m.catchUps <= c.attempts {
				return c.err
			}
			return nil
		}
		if s := m.compare(t, smallLimits); s.GetState() != c.want || (s.GetReason() == "") != (c.want == Equal) {
			t.Errorf("%s: got %v, want %s", name, s, c.want)
		}
	}
}

func TestDifferencesUnderAnOutdatedDefinitionAreDiscarded(t *testing.T) {
	m := newModel(1, 10, "id")
	old, altered := m.def, *m.def
	altered.KeyPrefix = "new/"
	m.rows[targetSide][3] = record{id: 3, a: 1}
	m.before = func(_ int, lookup bool) error {
		if lookup {
			m.def = &altered
		} else if m.def != old {
			m.rows[targetSide][3] = record{id: 3}
		}
		return nil
	}
	if s := m.compare(t, smallLimits); s.GetState() != Equal {
		t.Errorf("got %v", s)
	}
}

func TestDroppedTableIsOmitted(t *testing.T) {
	m := newModel(1, 10, "id")
	m.before = func(int, bool) error { m.def = nil; return errors.New("no such table") }
	if s := m.compare(t, smallLimits); s != nil {
		t.Errorf("got %v", s)
	}
}

func TestLongKeyIsShortenedToValidJSON(t *testing.T) {
	text := keyText([]string{`a"`, "b"}, []tabledef.Value{[]byte(`"x` + strings.Repeat("é", 5000) + `"`), nil})
	if !json.Valid([]byte(text)) || len(text) > 2*maxValueBytes {
		t.Errorf("got %s", text)
	}
}
