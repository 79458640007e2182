package evolution

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/schema/declared"
)

var fieldSchemas = map[string]string{
	"": `{"type":"string"}`, "int": `{"type":"integer"}`, "any": `{}`,
	"x": `{"enum":["x"]}`, "xy": `{"enum":["x","y"]}`,
	"refined": `{"type":"string","x-refined":true}`, "short": `{"type":"string","maxLength":3}`,
}

// object returns a closed object with optional fields, each of the form NAME or NAME:TYPE.
func object(fields string) *declared.Type {
	var properties []string
	for field := range strings.FieldsSeq(fields) {
		name, typ, _ := strings.Cut(field, ":")
		properties = append(properties, fmt.Sprintf("%q:%s", name, fieldSchemas[typ]))
	}
	const format = `{"type":"object","additionalProperties":false,"properties":{%s}}`
	t, err := declared.Parse(fmt.Appendf(nil, format, strings.Join(properties, ",")))
	if err != nil {
		panic(err)
	}
	return t
}

// build returns a build with one event, Saved.
func build(stateVersion uint32, state, saved string) *declared.Kind {
	events := map[string]map[uint32]*declared.Type{"Saved": {0: object(saved)}}
	return &declared.Kind{Name: "item", StateVersion: stateVersion, State: object(state), Events: events}
}

type store struct {
	*testing.T
	record []byte
}

func (s *store) admit(q Request) Admission {
	s.Helper()
	a, err := Admit(s.record, q)
	if err != nil {
		s.Fatal(err)
	}
	if a.Record != nil {
		s.record = a.Record
	}
	return a
}

// expect checks an admission, which it describes as "new" or "known", followed by the findings' types and remedies.
func (s *store) expect(q Request, want string) {
	s.Helper()
	a := s.admit(q)
	got := "known"
	if a.IsNew {
		got = "new"
	}
	for _, f := range a.Findings {
		got += strings.TrimSpace("; " + f.Type + " " + f.Remedy)
	}
	if got != want {
		s.Errorf("got %q, want %q; findings: %v", got, want, a.Findings)
	}
}

const needsEventVersion = "new; event_type restore version 0, and declare the new type as version 1 of Saved"

func TestAStateVersionHasOneType(t *testing.T) {
	s := &store{T: t}
	s.expect(Request{Kind: build(1, "a:x", "a")}, "new")
	s.expect(Request{Kind: build(1, "a:xy", "a")}, "new; state_type set the state version to 2")
	s.expect(Request{Kind: build(3, "a:xy", "a")}, "new")
	s.expect(Request{Kind: build(1, "a:x", "a")}, "known")
	s.expect(Request{Kind: build(1, "a:x", "a b")}, "new; state_type set the state version to 4")
	s.expect(Request{Kind: build(1, "b", "a"), OldStates: []uint32{7}}, "new; state_type set the state version to 8")
}

func TestAnEventVersionOnlyWidens(t *testing.T) {
	s := &store{T: t}
	s.expect(Request{Kind: build(1, "a", "a:x")}, "new")
	s.expect(Request{Kind: build(1, "a", "a:xy")}, "new")
	s.expect(Request{Kind: build(1, "a", "a:x")}, "known")
	s.expect(Request{Kind: build(2, "a", "a:x b")}, needsEventVersion)
	s.expect(Request{Kind: build(2, "a", "a:any b")}, "new")
	s.expect(Request{Kind: build(3, "a", "a:int b c")}, needsEventVersion)
}

func TestDescribingMoreOrLessIsNotAChange(t *testing.T) {
	s := &store{T: t}
	s.expect(Request{Kind: build(1, "a:any", "a:any")}, "new")
	s.expect(Request{Kind: build(1, "a:refined", "a:refined")}, "known")
	s.expect(Request{Kind: build(1, "a:short", "a:short")}, "known")
	s.expect(Request{Kind: build(1, "a:any", "a:any")}, "known")
	s.expect(Request{Kind: build(1, "a:int", "a:any")}, "new; state_type set the state version to 2")
	s.expect(Request{Kind: build(1, "a:any", "a:int")}, needsEventVersion)
}

func TestRunningBuildsCountAsRecorded(t *testing.T) {
	s := &store{T: t}
	running := []declared.Build{{Kind: build(1, "a", "a")}, {Kind: &declared.Kind{StateVersion: 4}}}
	s.expect(Request{Kind: build(1, "a b", "a"), Running: running}, "new; state_type set the state version to 5")
	s.expect(Request{Kind: build(5, "a", "b"), Running: running}, needsEventVersion)
	s.expect(Request{Kind: build(5, "a b", "a"), Running: running}, "new")
	s.expect(Request{Kind: build(1, "a b", "a")}, "new; state_type set the state version to 6")
	s.expect(Request{Kind: build(4, "c", "a")}, "new; unchecked")

	conflicting := []declared.Build{{Kind: build(5, "d", "a")}}
	s.expect(Request{Kind: build(5, "a b", "a"), Running: conflicting}, "known; state_type set the state version to 6")
	s.expect(Request{Kind: build(5, "a b", "a")}, "known")
}

func TestAStateVersionThatWasRolledBackIsUnchecked(t *testing.T) {
	s := &store{T: t}
	first, second := build(1, "a", "a"), build(2, "a", "a")
	s.expect(Request{Kind: second, Running: []declared.Build{{Kind: first}}}, "new")
	s.expect(Request{Kind: second, Running: []declared.Build{{Kind: first}, {Kind: second}}}, "known")
	s.expect(Request{Kind: first, Running: []declared.Build{{Kind: second}}}, "known")
	s.expect(Request{Kind: second, Running: []declared.Build{{Kind: first}}},
		"known; unchecked if fold has changed since, use state version 3")
}

func TestRefoldReplacesConflictingTypes(t *testing.T) {
	s := &store{T: t}
	first := build(1, "a", "a")
	s.expect(Request{Kind: first}, "new")
	s.expect(Request{Kind: build(1, "b", "b"), Running: []declared.Build{{Kind: first}}, Refold: true}, "new")
	s.expect(Request{Kind: build(1, "b", "b")}, "known")
}

func TestALongHistoryIsPruned(t *testing.T) {
	s := &store{T: t}
	large := func(version uint32) *declared.Kind {
		name := strings.Repeat("n", 30<<10)
		return build(version, fmt.Sprint(name, version), name+strings.Repeat(" b", int(min(version, 1))))
	}
	for version := range uint32(12) {
		s.expect(Request{Kind: large(version)}, "new")
	}
	if len(s.record) > maxRecordBytes {
		t.Errorf("the record has %d bytes, want at most %d", len(s.record), maxRecordBytes)
	}
	s.expect(Request{Kind: large(0)}, "known")
	other := large(12)
	other.StateVersion = 11
	s.expect(Request{Kind: other}, "new; state_type set the state version to 12")
	other.StateVersion = 1
	s.expect(Request{Kind: other}, "new; unchecked")
}

// modelBuild has bit sets of fields in place of types.
type modelBuild struct{ version, state, saved uint32 }

func (m modelBuild) request() Request {
	fields := func(set uint32) (names string) {
		for bit := range 3 {
			if set&(1<<bit) != 0 {
				names += fmt.Sprint(" f", bit)
			}
		}
		return names
	}
	return Request{Kind: build(m.version, fields(m.state), fields(m.saved))}
}

func (m modelBuild) mayFollow(admitted []modelBuild) bool {
	isRecorded, widens := false, true
	for _, earlier := range admitted {
		if earlier.version == m.version && earlier != m {
			return false
		}
		isRecorded = isRecorded || earlier.saved == m.saved
		widens = widens && earlier.saved&^m.saved == 0
	}
	return isRecorded || widens
}

func TestAdmissionMatchesAModel(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := &store{T: t}
		var admitted []modelBuild
		for range 20 {
			m := modelBuild{random.Uint32N(6), random.Uint32N(2), random.Uint32N(8)}
			a := s.admit(m.request())
			want := m.mayFollow(admitted)
			if anyFails(a.Findings) == want {
				t.Fatalf("seed %d: %v after %v: got %v, want admitted = %v", seed, m, admitted, a.Findings, want)
			}
			if want {
				admitted = append(admitted, m)
			}
		}
		for _, m := range admitted {
			if a := s.admit(m.request()); a.IsNew || a.Record != nil || a.Findings != nil {
				t.Fatalf("seed %d: the rollback to %v returned %+v, want no change", seed, m, a)
			}
		}
	}
}
