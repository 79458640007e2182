package client

import (
	"encoding/json"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

type orderLine struct {
	SKU string `json:"sku"`
}

type placeOrder struct {
	orderLine
	Title   string `json:"a.b,omitempty"`
	Skipped string `json:"-"`
	Items   []*orderLine
	Prices  map[string]orderLine
	Labels  map[string]string
	At      time.Time
	Options struct{}
}

type expression struct {
	Op          string
	Left, Right *expression
}

type selfDecoding struct{ N int }

func (*selfDecoding) UnmarshalJSON([]byte) error { return nil }

func fieldsOfValue(t *testing.T, v any) *commandFields {
	c, err := codecOf(reflect.TypeOf(v))
	if err != nil {
		t.Fatal(err)
	}
	return commandFieldsOf(&c)
}

func TestCommandFieldPaths(t *testing.T) {
	for want, command := range map[string]any{
		`At Items[].sku Labels Options._gesta_none Prices.*.sku a\.b sku`: &placeOrder{},

		"":       struct{}{},
		"*":      map[string]any{},
		"[].sku": []orderLine{},
		"Own":    struct{ Own *selfDecoding }{},
	} {
		if got := strings.Join(fieldsOfValue(t, command).declared.GetPaths(), " "); got != want {
			t.Errorf("%T declares %q, want %q", command, got, want)
		}
	}
	paths := fieldsOfValue(t, expression{}).declared.GetPaths()
	if !slices.Contains(paths, "Left.Right.Left.Op") || len(strings.Join(paths, "")) > maxFieldTotalBytes {
		t.Errorf("a recursive type declares %d paths", len(paths))
	}
}

func TestCommandFieldsCoverPayloads(t *testing.T) {
	fields := fieldsOfValue(t, placeOrder{})
	for data, want := range map[string]bool{
		` {"SKU": "a", "Items": [null, {"sku": "b"}], "Labels": {"any": "x"}, "Prices": {"a": {"sku": "c"}}}`: true,

		`{"Skipped": ""}`:               false,
		`{"Items": [{}, {"new": 1}]}`:   false,
		`{"Prices": {"a": {"new": 1}}}`: false,
		`{"Options": {"new": 1}}`:       false,
		`{"sku"`:                        false,
	} {
		if fields.covers(&Payload{Data: []byte(data)}) != want {
			t.Errorf("covers(%s) is not %v", data, want)
		}
	}
	message := &gestav1.EntityKind{State: &gestav1.StateType{Name: "a"}}
	for _, want := range []bool{true, false} {
		p, err := PayloadOf(message)
		if err != nil || fieldsOfValue(t, message).covers(&p) != want {
			t.Errorf("covers(%v) is not %v: %v", message, want, err)
		}
		message.State.ProtoReflect().SetUnknown(append(protowire.AppendTag(nil, 99, protowire.VarintType), 1))
	}
}

func TestJSONVersionOfAProtobufEventDeclaresNoFields(t *testing.T) {
	versions := map[uint32]*valueCodec{}
	for version, event := range []any{orderLine{}, &gestav1.Payload{}} {
		codec, err := cachedCodec(reflect.TypeOf(event))
		if err != nil {
			t.Fatal(err)
		}
		versions[uint32(version)] = codec
	}
	if fields := describeEvent("Added", versions).GetFields(); fields[0] != nil || fields[1] == nil {
		t.Errorf("got %v, want only the fields of version 1", fields)
	}
}

func TestHelloDeclaresFieldsOrWarns(t *testing.T) {
	kind := &Entity[counter, any, added]{
		Kind: "counter", AllowUnreadable: true, Fold: counterKind(nil).Fold,
		Decide:   func(counter, any, *About) (Decision[added], error) { return Decision[added]{}, nil },
		Commands: Commands[any]{"Add": add{}, "Blob": []byte{}, "Own": selfDecoding{}, "Raw": json.RawMessage{}},
	}
	var log lockedText
	s := Service{Kinds: []Kind{kind}, Strict: true, Logger: slog.New(slog.NewTextHandler(&log, nil))}
	hello, err := s.hello()
	if err != nil {
		t.Fatal(err)
	}
	k := hello.GetKinds()[0]
	if !k.GetStrict() || !k.GetAllowUnreadable() || !strings.Contains(log.String(), `commands="[Own Raw]"`) {
		t.Errorf("kind %v, log %s", k, log.String())
	}
	for _, c := range k.GetCommands() {
		if (c.GetFields() != nil) != (c.GetName() == "Add") {
			t.Errorf("command %v", c)
		}
	}
}

func TestRehearsalRefusesOtherAddresses(t *testing.T) {
	own := newFake(t)
	t.Setenv("GESTA_REHEARSAL", "0")
	t.Setenv("GESTA_ADDR", own.addr)
	newClient(t, Options{}, own)
	_, err := New(Options{Addrs: []string{own.addr, newFake(t).addr}})
	if CodeOf(err) != CodeInvalid || !strings.Contains(err.Error(), "GESTA_ADDR") {
		t.Error(err)
	}
}
