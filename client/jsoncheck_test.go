package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
)

// sendTyped encodes v as an event, and returns what a replay reads.
func sendTyped(v any) (data []byte, read any, err error) {
	kind := &Entity[int, any, any]{
		Kind: "k", Strict: true, Events: Events[any]{"E": {0: v}},
		Decide: func(int, any, *About) (d Decision[any], err error) { return d, nil }, Fold: func(s int, _ any) int { return s },
	}
	e, err := kind.WriteEvent(v)
	if err != nil {
		return nil, nil, err
	}
	read, err = kind.ReadEvent(&Recorded{Event: e})
	return e.Data, read, err
}

func refusedField(err error) string {
	if e, ok := errors.AsType[*Error](err); ok && e.Code == CodeInvalid && strings.Contains(e.Message, "; ") {
		return e.Details["field"]
	}
	return ""
}

type (
	boxed[T any] struct{ X T }
	creditLine   struct{ ID string }
	debitLine    struct{ ID string }
	opaqueCents  struct{ cents int64 }
	// starred is encoded as stars.
	starred string
	// retrying decodes a missing Retries as 3.
	retrying struct {
		Retries int `json:"retries,omitempty"`
	}
	// unixTime stores whole seconds.
	unixTime struct{ time.Time }
	// stamped and withInteger inherit a marshaler.
	stamped struct {
		time.Time
		Note string
	}
	withInteger struct {
		big.Int
		Unit string
	}
	// nullTime and zonedTime are encoded like the time that they embed, by marshalers that read their other field.
	nullTime struct {
		time.Time
		Valid bool
	}
	zonedTime struct {
		time.Time
		Zone *time.Location
	}
)

func (n nullTime) MarshalJSON() ([]byte, error) {
	if !n.Valid {
		return []byte("null"), nil
	}
	return n.Time.MarshalJSON()
}

func (z zonedTime) MarshalJSON() ([]byte, error) { return z.In(z.Zone).MarshalJSON() }

func (starred) MarshalText() ([]byte, error) { return []byte("***"), nil }

func (r *retrying) UnmarshalJSON(data []byte) error {
	type plain retrying
	*r = retrying{Retries: 3}
	return json.Unmarshal(data, (*plain)(r))
}

func (u unixTime) MarshalJSON() ([]byte, error) { return json.Marshal(u.Unix()) }

func (u *unixTime) UnmarshalJSON(data []byte) error {
	var seconds int64
	err := json.Unmarshal(data, &seconds)
	u.Time = time.Unix(seconds, 0)
	return err
}

func TestChangedValuesAreRefused(t *testing.T) {
	type loop struct{ Next *loop }
	circular := &loop{}
	circular.Next = circular
	for i, c := range []struct {
		value   any
		field   string
		untyped bool // whether PayloadOf refuses it too
	}{
		{boxed[[]string]{[]string{"a", "\xff"}}, "data.X.1", true},
		{map[string]int{"\xff": 1}, "data.?", true},
		{boxed[float64]{math.NaN()}, "data.X", true},
		{boxed[opaqueCents]{opaqueCents{1}}, "data.X.cents", true},
		{boxed[error]{errors.New("a")}, "data.X.s", true},
		{boxed[time.Time]{time.Unix(0, 0).In(time.FixedZone("LMT", 3208))}, "data.X", true},
		{circular, "data" + strings.Repeat(".Next", maxPathNames-1), true},
		{struct {
			creditLine
			debitLine
		}{debitLine: debitLine{"a"}}, "data.ID", true},
		{struct {
			creditLine
			ID string
		}{creditLine{"a"}, "b"}, "data.ID", false},
		{struct {
			time.Time
			Amount int
		}{time.Unix(0, 0).UTC(), 1}, "data.Amount", true},
		{boxed[stamped]{stamped{time.Unix(0, 0).UTC(), "a"}}, "data.X.Note", true},
		{&struct{ stamped }{stamped{Note: "a"}}, "data.Note", true},
		{withInteger{*big.NewInt(1), "m"}, "data.Unit", true},
		{boxed[any]{debitLine{"a"}}, "data.X", false},
		{boxed[any]{map[string]any{"at": time.Unix(0, 0).UTC()}}, "data.X.at", false},
		{boxed[any]{json.Number("0.12345678901234567891")}, "data.X", false},
		{boxed[fmt.Stringer]{time.Second}, "data.X", false},
		{boxed[starred]{"secret"}, "data.X", false},
		{boxed[retrying]{}, "data.X.retries", false},
		{boxed[*[]int]{new([]int)}, "data.X", false},
	} {
		if _, _, err := sendTyped(c.value); refusedField(err) != c.field {
			t.Errorf("%d: got %v, want a refusal of %s", i, err, c.field)
		}
		if _, err := payloadOf(c.value, "data", valuePolicy{strict: true}); (refusedField(err) == c.field) != c.untyped {
			t.Errorf("%d: PayloadOf returned %v", i, err)
		}
	}
}

func TestCommonValuesAreAccepted(t *testing.T) {
	type deliberate struct {
		sync.Mutex
		ID     string
		Token  string `json:"-"`
		cached int
	}
	huge := new(big.Int).Lsh(big.NewInt(1), 70)
	for _, c := range []struct {
		value any
		json  string
		read  any // if it is not nil
	}{
		{&deliberate{ID: "a", Token: "b", cached: 1}, `{"ID":"a"}`, &deliberate{ID: "a"}},
		{boxed[big.Int]{*huge}, `{"X":1180591620717411303424}`, boxed[big.Int]{*huge}},
		{boxed[any]{[]int64{1, 1<<53 + 1}}, `{"X":[1,9007199254740993]}`, boxed[any]{[]any{1.0, int64(1<<53 + 1)}}},
		{map[string]any{"n": uint64(math.MaxUint64), "x": 1e20}, `{"n":18446744073709551615,"x":100000000000000000000}`, map[string]any{"n": uint64(math.MaxUint64), "x": 1e20}},
		{boxed[string]{"\ufffd"}, "{\"X\":\"\ufffd\"}", boxed[string]{"\ufffd"}},
		{boxed[time.Time]{time.Unix(0, 1).In(time.FixedZone("CET", 3600))}, `{"X":"1970-01-01T01:00:00.000000001+01:00"}`, nil},
		{boxed[unixTime]{unixTime{time.Unix(5, 999)}}, `{"X":5}`, nil},
		{boxed[retrying]{retrying{1}}, `{"X":{"retries":1}}`, nil},
		{boxed[net.IP]{net.IP{192, 0, 2, 1}}, `{"X":"192.0.2.1"}`, nil},
		{map[netip.Addr]json.RawMessage{netip.IPv6Loopback(): []byte(" [ 1 ]")}, `{"::1":[1]}`, nil},
		{boxed[json.Number]{}, `{"X":0}`, nil},
	} {
		data, read, err := sendTyped(c.value)
		if err != nil || string(data) != c.json || c.read != nil && !reflect.DeepEqual(read, c.read) {
			t.Errorf("%s: got %s, %#v, %v", c.json, data, read, err)
		}
	}
}

func TestEmbeddedTimeIsAcceptedIfNothingIsLost(t *testing.T) {
	at := time.Unix(0, 0).UTC()
	for _, v := range []any{stamped{Time: at}, nullTime{at, true}, zonedTime{at, time.UTC}} {
		if p, err := payloadOf(v, "data", valuePolicy{strict: true}); err != nil || string(p.Data) != `"1970-01-01T00:00:00Z"` {
			t.Errorf("%T: got %s, %v", v, p.Data, err)
		}
	}
}

// valueGenerator creates random types and values. Unless risky is set, JSON can represent all of them.
type valueGenerator struct {
	*rand.Rand
	risky bool
}

func pickOne[T any](g valueGenerator, options ...T) T { return options[g.IntN(len(options))] }

func (g valueGenerator) leaf() any {
	if g.risky && g.IntN(3) == 0 {
		return pickOne[any](g, "\xff", math.Inf(1), starred("a"), retrying{g.IntN(2)}, opaqueCents{g.Int64N(2)}, debitLine{"a"})
	}
	return pickOne[any](g, g.Int64(), g.Uint64(), int8(g.Int()), g.NormFloat64(), g.IntN(2) == 0, pickOne(g, "", "<é\u2028", "\ufffd", "12345678901234567890"),
		time.Unix(g.Int64N(1e10), g.Int64N(1e9)).UTC(), []byte{byte(g.Int())}, big.NewInt(g.Int64()|1))
}

func (g valueGenerator) value(depth int) reflect.Value {
	if depth == 0 {
		return reflect.ValueOf(g.leaf())
	}
	inner := g.value(depth - 1)
	switch g.IntN(5) {
	case 0:
		return reflect.Append(reflect.Zero(reflect.SliceOf(inner.Type())), inner, inner)
	case 1:
		key := reflect.ValueOf(pickOne[any](g, "k", g.Int64()))
		m := reflect.MakeMap(reflect.MapOf(key.Type(), inner.Type()))
		m.SetMapIndex(key, inner)
		return m
	case 2:
		return pointerTo(inner)
	case 3: // a decoded interface keeps the Go type only of these values
		content := pickOne[any](g, g.Int64()|1<<60|1, g.Uint64()|1<<63|1, g.Float64(), "a", nil)
		if g.risky && inner.Kind() == reflect.Struct {
			content = inner.Interface()
		}
		return reflect.ValueOf(map[string]any{"k": []any{content}})
	}
	other, tag := g.value(depth-1), pickOne[reflect.StructTag](g, ``, `json:"b,omitempty"`, `json:"b,omitzero"`, `json:"b,string"`, `json:"a"`)
	if g.risky && g.IntN(4) == 0 {
		tag = `json:"A"`
	}
	s := reflect.New(reflect.StructOf([]reflect.StructField{{Name: "A", Type: inner.Type()}, {Name: "B", Type: other.Type(), Tag: tag}})).Elem()
	s.Field(0).Set(inner)
	s.Field(1).Set(other)
	return s
}

func TestGeneratedValuesAreUnchangedOrRefused(t *testing.T) {
	refused := 0
	for seed := range uint64(3000) {
		g := valueGenerator{rand.New(rand.NewPCG(seed, 0)), seed%2 == 1}
		v := g.value(1 + g.IntN(3)).Interface()
		data, read, err := sendTyped(v)
		plain, _ := json.Marshal(v)
		switch {
		case err != nil && g.risky && strings.HasPrefix(refusedField(err), "data"):
			refused++
		case err != nil || !reflect.DeepEqual(read, v) || !bytes.Equal(data, plain):
			t.Fatalf("seed %d: sent %#v as %s, and got %#v, %v", seed, v, data, read, err)
		}
	}
	if refused < 100 {
		t.Errorf("only %d values were refused", refused)
	}
}

// keeper returns a kind with the command Add, whose event has an omitted field.
func keeper[S any](fold func(S, secretAdded) S) *Entity[S, add, secretAdded] {
	return &Entity[S, add, secretAdded]{
		Kind: "counter", Fold: fold, Commands: Commands[add]{"Add": {}}, Events: Events[secretAdded]{"Added": {0: {}}},
		Decide: func(_ S, c add, _ *About) (Decision[secretAdded], error) {
			return Decision[secretAdded]{Events: []secretAdded{{N: c.N, Bonus: 100}}}, nil
		},
	}
}

type secretAdded struct {
	N     int
	Bonus int `json:"-"`
}

func takesSnapshots[S any]() bool {
	k, _ := keeper(func(s S, _ secretAdded) S { return s }).describe()
	if k.GetSnapshots().GetNever() != k.GetState().GetIncomplete() {
		panic("a state without snapshots must be declared incomplete")
	}
	return !k.GetSnapshots().GetNever()
}

func TestStateWithOmittedFieldHasNoSnapshots(t *testing.T) {
	type cached struct {
		sync.Mutex
		At    time.Time
		Index map[string]int `json:"-" gesta:"transient"`
		Link  url.URL        `gesta:"transient"`
		Sum   *big.Int
		Due   *timestamppb.Timestamp
	}
	type embedding struct {
		*timestamppb.Timestamp
		state int
	}
	if traitsOf(reflect.TypeOf(embedding{state: 1})).omitted == "" || takesSnapshots[boxed[[]opaqueCents]]() || takesSnapshots[*secretAdded]() || !takesSnapshots[*cached]() {
		t.Error("snapshots must be off exactly if a field would be lost")
	}
}

// This test redirects the default logger, so it must not be parallel.
func TestMissingSnapshotsAreLoggedByDefault(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	m, _ := keeper(func(s int, _ secretAdded) int { return s }).modelOf()
	worker := &entityWorker[int, add, secretAdded]{model: m}
	worker.warnNoSnapshot(&scratch{logger: Service{}.withDefaults().Logger}, errors.New("the reason"))
	if !strings.Contains(logged.String(), "the reason") {
		t.Errorf("got %q", &logged)
	}
}

func TestLoadedStateHasItsEmptyMaps(t *testing.T) {
	type holds struct {
		Made, Lazy map[string]int `json:",omitempty"`
	}
	kind := keeper(func(s holds, _ secretAdded) holds { return s })
	kind.New = func() holds { return holds{Made: map[string]int{}} }
	written, _ := kind.WriteState(kind.New())
	if s, err := kind.ReadState(written); err != nil || !reflect.DeepEqual(s, kind.New()) {
		t.Errorf("got %#v, %v", s, err)
	}
}

func TestTransientEventFieldIsNotReported(t *testing.T) {
	type traced struct {
		At    time.Time
		Trace string `json:"-" gesta:"transient"`
	}
	m, err := newModel(&Entity[int, any, traced]{
		Events: Events[traced]{"E": {0: {}}},
		Decide: func(int, any, *About) (d Decision[traced], err error) { return d, nil }, Fold: func(s int, _ traced) int { return s },
	})
	if err != nil || m.omittedEventField != "" {
		t.Errorf("got %+v, %v", m, err)
	}
}

// Fold gets an event as it is stored. A state that would change is not stored, and fails only a command that returns it.
// The next attempt follows after a snapshot interval.
func TestServeStoresOnlyWhatItCanLoad(t *testing.T) {
	forEachTransport(t, func(t *testing.T, play scriptRunner) {
		kind := keeper(func(_ boxed[any], e secretAdded) boxed[any] {
			if e.N == 0 {
				return boxed[any]{debitLine{}}
			}
			return boxed[any]{e.N + e.Bonus}
		})
		kind.SnapshotEvery = 2
		kind.Strict = true
		log := play(t, Service{Kinds: []Kind{kind}}, `
> {"tasks":[{"id":1,"kind":"counter","key":"k","session":1,"base":"TASK_BASE_COLD","state_at":1,"commands":[{"name":"Add"},{"name":"Add","payload":{"data":{"N":2}}},{"name":"Add","payload":{"data":{"N":1}}},{"name":"Add","return_state":true}]}]}
< {"task_id":1,"decisions":[{"acceptance":{"events":["*"],"state":false}},{"acceptance":{"state":false}},{"acceptance":{"state":{"data":{"X":1}}}},{"failure":{"message":"*state.X*"}}]}
`)
		if !strings.Contains(log, "state.X") || strings.Count(log, "secretAdded.Bonus") != 1 {
			t.Errorf("the log must name each field once: %s", log)
		}
	})
}

// BenchmarkWriteEvent compares the checked encoding of an event with json.Marshal.
func BenchmarkWriteEvent(b *testing.B) {
	type order struct {
		ID, Customer string
		Cents        int64
		Items        []string
	}
	type timedOrder struct {
		order
		At time.Time
	}
	plain := order{"o-1042", "ann@example.com", 4250, []string{"book", "lamp"}}
	for name, v := range map[string]any{"plain": plain, "utc": timedOrder{plain, time.Unix(1e9, 0).UTC()}, "local": timedOrder{plain, time.Unix(1e9, 0)}} {
		codec, _ := codecOf(reflect.TypeOf(v))
		buffer := make([]byte, 0, 1024)
		b.Run(name+"/unchecked", func(b *testing.B) {
			for b.Loop() {
				data, _ := json.Marshal(v)
				buffer = append(buffer[:0], data...)
			}
		})
		b.Run(name+"/checked", func(b *testing.B) {
			for b.Loop() {
				_, _ = codec.append(buffer[:0], v, "data", true)
			}
		})
	}
}
