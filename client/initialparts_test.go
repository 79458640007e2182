package client

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/handling"
)

// ranking has settings that its JSON lacks. Its unmarshaler adds to its content.
type ranking struct {
	compare func(a, b int) int
	limit   int
	items   []int
}

func (r *ranking) add(n int) {
	r.items = append(r.items, n)
	if r.compare != nil {
		slices.SortFunc(r.items, r.compare)
	}
	if r.limit > 0 && len(r.items) > r.limit {
		r.items = r.items[1:]
	}
}

func (r ranking) String() string                   { return fmt.Sprint(r.items) }
func (r ranking) MarshalJSON() ([]byte, error)     { return json.Marshal(append([]int{}, r.items...)) }
func (r *ranking) UnmarshalJSON(data []byte) error { return addEach(data, r.add) }

func addEach(data []byte, add func(int)) error {
	var items []int
	err := json.Unmarshal(data, &items)
	for _, n := range items {
		add(n)
	}
	return err
}

// madeSet needs the map that its constructor makes.
type madeSet struct{ members map[int]bool }

func (s *madeSet) add(n int) { toggleKey(s.members, n) }
func (s madeSet) MarshalJSON() ([]byte, error) {
	return json.Marshal(slices.Sorted(maps.Keys(s.members)))
}
func (s *madeSet) UnmarshalJSON(data []byte) error { return addEach(data, s.add) }

// indexedList would rebuild its index if that is nil.
type indexedList struct {
	items []int
	index map[int]bool
	limit int
}

func (l indexedList) MarshalJSON() ([]byte, error)     { return json.Marshal(l.items) }
func (l *indexedList) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &l.items) }

func toggleKey(m map[int]bool, n int) {
	if m[n] {
		delete(m, n)
	} else {
		m[n] = true
	}
}

type sparse struct {
	Keys  map[int]bool `json:",omitempty"`
	List  []int        `json:",omitempty"`
	Limit int          `json:",omitempty"`
}

// stateStyle describes a field of a state.
type stateStyle[T any] struct {
	initial func() T
	oracle  func() T // the default is initial
	add     func(*T, int)
	lost    string // the end of the path that must be logged; such a state is never loaded
}

// run tests the field as the state itself, and at two depths.
func (style stateStyle[T]) run(t *testing.T) {
	if style.oracle == nil {
		style.oracle = style.initial
	}
	type deep = *boxed[*boxed[T]]
	for seed := range uint64(10) {
		compareWithFold(t, seed, style, func(x T) T { return x }, func(s *T) *T { return s })
		compareWithFold(t, seed, style, func(x T) boxed[T] { return boxed[T]{x} }, func(s *boxed[T]) *T { return &s.X })
		wrap := func(x T) deep { return &boxed[*boxed[T]]{&boxed[T]{x}} }
		compareWithFold(t, seed, style, wrap, func(s *deep) *T { return &(*s).X.X })
	}
}

// compareWithFold runs random commands and loads. It compares what Decide receives with a value that is never stored.
func compareWithFold[T, S any](t *testing.T, seed uint64, style stateStyle[T], wrap func(T) S, field func(*S) *T) {
	var received string
	kind := &Entity[S, int, int]{
		Kind: "box", Strict: true,
		Commands: Commands[int]{"Add": 0, "Reject": 0},
		Events:   Events[int]{"Added": {0: 0}},
		New:      func() S { return wrap(style.initial()) },
		Decide: func(s S, n int, about *About) (Decision[int], error) {
			received = fmt.Sprint(*field(&s))
			if about.Command == "Add" {
				return Decision[int]{Events: []int{n}}, nil
			}
			style.add(field(&s), n)
			return Decision[int]{}, Reject("no", "no")
		},
		Fold: func(s S, n int) S {
			style.add(field(&s), n)
			return s
		},
	}
	w, err := newWorker([]Kind{kind}, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	random := rand.New(rand.NewPCG(seed, 0))
	oracle := style.oracle()
	task := handling.Task{Kind: "box", Key: "k", Session: 1, Base: handling.Cold, EveryState: true}
	for step := range 30 {
		name, n := []string{"Add", "Add", "Reject"}[random.IntN(3)], random.IntN(3)
		task.Commands = []*handling.Command{{Name: name, Payload: &handling.Payload{Data: fmt.Append(nil, n)}}}
		memory := &scratch{buffer: newResultBuffer(true), logger: slog.New(slog.NewTextHandler(&log, nil))}
		memory.report = func(p panicError) { t.Fatalf("seed %d, step %d: %v", seed, step, p) }
		result := w.doSingle(memory, &task)
		if want := fmt.Sprint(oracle); received != want || !result.Kept {
			t.Fatalf("seed %d, step %d: Decide received %s, want %s; result: %+v", seed, step, received, want, result)
		}
		if name == "Add" {
			style.add(&oracle, n)
			task.Revision++
			task.Carried, task.CarriedAt = result.Decisions[0].State, task.Revision
			if task.Carried == nil {
				t.Fatalf("seed %d, step %d: want a snapshot; log: %s", seed, step, &log)
			}
		}
		task.Base = handling.Hot
		if style.lost == "" && random.IntN(2) == 0 {
			task.Base = handling.Cold
		}
	}
	warnings := strings.Count(log.String(), "\n")
	if warnings != min(len(style.lost), 1) || strings.Count(log.String(), style.lost+" reason=") != warnings {
		t.Fatalf("seed %d: want a warning only for %q, got: %s", seed, style.lost, &log)
	}
}

func TestStateBehavesAsAfterAFold(t *testing.T) {
	t.Run("omitempty", stateStyle[sparse]{
		initial: func() sparse { return sparse{Keys: map[int]bool{1: true}, Limit: 5} },
		add: func(s *sparse, n int) {
			toggleKey(s.Keys, n)
			s.Limit = n
		},
	}.run)
	t.Run("constructor", stateStyle[madeSet]{
		initial: func() madeSet { return madeSet{map[int]bool{}} },
		add:     (*madeSet).add,
	}.run)
	t.Run("number", stateStyle[*big.Int]{
		initial: func() *big.Int { return big.NewInt(1) },
		add:     func(sum **big.Int, n int) { (*sum).Add(*sum, big.NewInt(int64(n-1))) },
	}.run)
	defaults := func() map[string][]int { return map[string][]int{"a": {0, 0, 0}} }
	shared := defaults()
	t.Run("shared", stateStyle[map[string][]int]{
		initial: func() map[string][]int { return shared },
		oracle:  defaults,
		add:     func(m *map[string][]int, n int) { (*m)["a"][n]++ },
	}.run)
}

func TestLossCausesOneWarningAndKeepsSnapshots(t *testing.T) {
	t.Run("empty map", appending("*.Keys", func() sparse { return sparse{Keys: map[int]bool{}} }))
	t.Run("second pointer", appending("*", func() twins {
		item := &sparse{}
		return twins{item, item}
	}))
	t.Run("second map", appending("*", func() []map[int]int { return slices.Repeat([]map[int]int{{1: 1}}, 2) }))
	t.Run("comparator", appending("*.compare", func() ranking { return ranking{compare: cmp.Compare[int]} }))
	t.Run("interface", appending("*", func() any { return 100_000_000 }))
	paris := time.FixedZone("Europe/Paris", 3600)
	t.Run("location", appending("*", func() time.Time { return time.Unix(0, 0).In(paris) }))
	t.Run("initial comparator", stateStyle[*ranking]{
		initial: func() *ranking { return &ranking{compare: cmp.Compare[int]} },
		add:     func(r **ranking, n int) { (*r).add(n) },
		lost:    ".compare",
	}.run)
	t.Run("initial content", stateStyle[ranking]{
		initial: func() ranking { return ranking{limit: 2, items: []int{7}} },
		add:     (*ranking).add,
		lost:    ".limit",
	}.run)
}

type twins [2]*sparse

func (t twins) String() string { return fmt.Sprint(t[0] == t[1]) }

func TestOrdinaryStateCausesNoWarning(t *testing.T) {
	t.Run("empty slice", appending("", func() sparse { return sparse{List: []int{}} }))
	t.Run("two objects", appending("", func() twins { return twins{{}, {}} }))
	number := big.NewInt(1)
	t.Run("repeated number", appending("", func() *big.Int { return number }))
	t.Run("nil map", stateStyle[sparse]{
		initial: func() sparse { return sparse{Keys: map[int]bool{}} },
		add:     func(s *sparse, n int) { *s = sparse{Limit: n} },
	}.run)
}

func TestChangeToWhatInitialStatesShareCausesOneWarning(t *testing.T) {
	shared := &sparse{List: make([]int, 1<<12)} // too large to be restored
	w, err := newWorker([]Kind{&Entity[boxed[*sparse], int, int]{
		Kind:     "box",
		Commands: Commands[int]{"Add": 0},
		Events:   Events[int]{"Added": {0: 0}},
		New:      func() boxed[*sparse] { return boxed[*sparse]{shared} },
		Decide: func(s boxed[*sparse], n int, _ *About) (Decision[int], error) {
			s.X.Limit += n
			return Decision[int]{}, Reject("no", "no")
		},
		Fold: func(s boxed[*sparse], _ int) boxed[*sparse] { return s },
	}}, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	for n := range 3 {
		task := handling.Task{Kind: "box", Key: "k", Session: 1, Base: handling.Cold}
		task.Commands = []*handling.Command{{Name: "Add", Payload: &handling.Payload{Data: fmt.Append(nil, n)}}}
		w.doSingle(&scratch{buffer: newResultBuffer(true), logger: slog.New(slog.NewTextHandler(&log, nil))}, &task)
		if want := min(n, 1); strings.Count(log.String(), "results of New") != want {
			t.Fatalf("after adding %d: want %d warnings, got: %s", n, want, &log)
		}
	}
}

func TestRejectionRestoresWhatInitialStatesShare(t *testing.T) {
	type state struct {
		Plan    *sparse
		Balance *big.Int
	}
	shared := state{&sparse{Keys: map[int]bool{7: true}}, big.NewInt(5)}
	var received []string
	w, err := newWorker([]Kind{&Entity[state, int, int]{
		Kind:     "box",
		Commands: Commands[int]{"Add": 0},
		Events:   Events[int]{"Added": {0: 0}},
		New:      func() state { return shared },
		Decide: func(s state, n int, _ *About) (Decision[int], error) {
			received = append(received, fmt.Sprint(*s.Plan, s.Balance, s == shared))
			s.Plan.Keys[n] = true
			s.Balance.SetInt64(-399)
			if n == 1 {
				panic("failed")
			}
			return Decision[int]{}, Reject("no", "no")
		},
		Fold: func(s state, _ int) state { return s },
	}}, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	for n := range 3 {
		task := handling.Task{Kind: "box", Key: "k", Session: 1, Base: handling.Cold}
		task.Commands = []*handling.Command{{Name: "Add", Payload: &handling.Payload{Data: fmt.Append(nil, n)}}}
		w.doSingle(&scratch{buffer: newResultBuffer(true), report: func(panicError) {}}, &task)
	}
	if want := slices.Repeat([]string{"{map[7:true] [] 0} 5 true"}, 3); !slices.Equal(received, want) {
		t.Errorf("Decide received %q, want %q", received, want)
	}
}

func TestFoldCanRestoreTheSettingsOfACollection(t *testing.T) {
	type state struct {
		Limit int
		Top   ranking
	}
	kind := keeper(func(s state, _ secretAdded) state {
		if s.Top.limit == 0 {
			s.Top.limit = s.Limit
		}
		if s.Top.compare == nil {
			s.Top.compare = func(a, b int) int { return b - a }
		}
		s.Top.add(9)
		return s
	})
	kind.New = func() state { return state{2, ranking{compare: cmp.Compare[int], limit: 2}} }
	for stored, want := range map[string]string{"[]": "[9]", "[2,1]": "[9 2 1]", "[3,2,1]": "[9 3 2 1]"} {
		s, err := kind.ReadState(EntityState{Type: kind.Kind, Data: []byte(`{"Limit":4,"Top":` + stored + `}`)})
		got := kind.Fold(s, secretAdded{}).Top
		if err != nil || got.String() != want || got.limit != 4 {
			t.Errorf("from %s: got %v with limit %d, %v; want %s with limit 4", stored, got, got.limit, err, want)
		}
	}
}

// appending returns the test of a list to which Fold appends an element.
func appending[T any](lost string, element func() T) func(*testing.T) {
	add := func(list *[]T, _ int) { *list = append(*list, element()) }
	return stateStyle[[]T]{initial: func() []T { return nil }, add: add, lost: lost}.run
}

func TestLoadingLeavesWhatAProgramRebuildsOrShares(t *testing.T) {
	type state struct {
		List          indexedList
		Added, Shared *ranking
		Cache         map[int]bool `json:"-" gesta:"transient"`
	}
	shared := &ranking{limit: 2}
	kind := keeper(func(s state, _ secretAdded) state { return s })
	kind.New = func() state {
		return state{indexedList{index: map[int]bool{}}, &ranking{limit: 2}, shared, map[int]bool{}}
	}
	s, err := kind.ReadState(EntityState{Type: kind.Kind, Data: []byte(`{"List":[1],"Shared":[1]}`)})
	if err != nil || s.List.index != nil || s.Added != nil || s.Cache != nil || shared.items != nil {
		t.Errorf("want only the stored lists, and an empty shared one; got %+v, %v, %v", s, shared, err)
	}
}

func TestSettingDoesNotBringAStaleIndex(t *testing.T) {
	kind := keeper(func(s indexedList, _ secretAdded) indexedList { return s })
	kind.New = func() indexedList { return indexedList{index: map[int]bool{}, limit: 2} }
	s, err := kind.ReadState(EntityState{Type: kind.Kind, Data: []byte(`[1]`)})
	if err != nil || s.index != nil || len(s.items) != 1 {
		t.Errorf("want one item and a nil index, got %#v, %v", s, err)
	}
}

// usage is stored by name, so a program can update it under a lock of its own.
type usage struct{ Calls int }

func (*usage) MarshalText() ([]byte, error) { return []byte("usage"), nil }

// unstored omits its field from its JSON.
type unstored struct{ Calls *int }

func (unstored) MarshalJSON() ([]byte, error) { return []byte("{}"), nil }

func TestRejectionLeavesSharedDataThatMayHaveALock(t *testing.T) {
	type guarded struct {
		*sync.Mutex
		Calls int
	}
	named, nested, locked, hidden := &usage{}, &boxed[usage]{}, &guarded{Mutex: new(sync.Mutex)}, new(0)
	for name, test := range map[string]struct {
		state any
		calls *int
	}{
		"own marshaler":   {boxed[*usage]{named}, &named.Calls},
		"inner marshaler": {nested, &nested.X.Calls},
		"outer marshaler": {unstored{hidden}, hidden},
		"pointer to lock": {locked, &locked.Calls},
	} {
		parts := cmp.Or(findInitialParts(func() any { return test.state }), &initialParts{})
		saved := parts.targets.save()
		*test.calls = 1
		parts.targets.restore(saved)
		if *test.calls != 1 {
			t.Errorf("%s: an update during a rejected command was undone", name)
		}
	}
}

// unstoredRates omits its map from its JSON.
type unstoredRates struct{ Rates map[string]int }

func (unstoredRates) MarshalJSON() ([]byte, error) { return []byte("{}"), nil }

func TestSharedMapBelowMarshalerIsNotCopied(t *testing.T) {
	rates := map[string]int{"EUR": 1}
	parts := cmp.Or(findInitialParts(func() any { return unstoredRates{rates} }), &initialParts{})
	if len(parts.shared) > 0 {
		t.Error("the map would be copied without the lock that may guard it")
	}
}
