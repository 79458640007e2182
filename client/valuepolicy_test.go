package client

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// echoKind returns a kind whose command and event have the type of sample.
func echoKind(sample any) *Entity[int, any, any] {
	return &Entity[int, any, any]{
		Kind: "counter", Commands: Commands[any]{"Add": sample}, Events: Events[any]{"Added": {0: sample}},
		Decide: func(_ int, c any, _ *About) (Decision[any], error) { return Decision[any]{Events: []any{c}}, nil },
		Fold:   func(s int, _ any) int { return s },
	}
}

// Without Strict, an event is stored as encoding/json writes it, and is folded as it is read back.
func TestGeneratedValuesAreUnchangedOrLogged(t *testing.T) {
	logged := 0
	for seed := range uint64(1000) {
		g := valueGenerator{rand.New(rand.NewPCG(seed, 0)), true}
		v := g.value(1 + g.IntN(3)).Interface()
		plain, err := json.Marshal(v)
		if err != nil || json.Unmarshal(plain, reflect.New(reflect.TypeOf(v)).Interface()) != nil {
			continue
		}
		var log bytes.Buffer
		var stored Recorded
		m, _ := echoKind(v).modelOf()
		_, folded, err := m.writeEvent(v, &stored.Event, nil, valuePolicy{logger: slog.New(slog.NewTextHandler(&log, nil))})
		replayed, _ := m.readEvent(&stored)
		if err != nil || !bytes.Equal(stored.Data, plain) || !reflect.DeepEqual(folded, replayed) {
			t.Fatalf("seed %d: stored %s, folded %#v, replayed %#v, %v", seed, stored.Data, folded, replayed, err)
		}
		if log.Len() > 0 {
			logged++
		} else if !reflect.DeepEqual(v, replayed) {
			t.Fatalf("seed %d: %#v became %#v without a warning", seed, v, replayed)
		}
	}
	if logged < 100 {
		t.Errorf("only %d values were logged", logged)
	}
}

func TestEachChangedFieldIsLoggedOnceWithoutItsValue(t *testing.T) {
	type profile struct {
		Notes map[string]string
		Name  string
		Extra any
	}
	var log bytes.Buffer
	policy := valuePolicy{logger: slog.New(slog.NewTextHandler(&log, nil))}
	kind := echoKind(profile{})
	for _, secret := range []string{"secret1", "secret2"} {
		v := profile{Notes: map[string]string{secret: "\xff"}, Name: secret + "\xff", Extra: debitLine{secret}}
		if _, err := kind.command("k", v, policy); err != nil {
			t.Fatal(err)
		}
	}
	for text, want := range map[string]int{"data.Notes.*": 1, "data.Name": 1, "data.Extra": 1, "secret": 0} {
		if strings.Count(log.String(), text) != want {
			t.Errorf("want %q %d times in %s", text, want, &log)
		}
	}
}

func TestUndecodableEventIsAlwaysRefused(t *testing.T) {
	v := boxed[fmt.Stringer]{reflect.Int}
	if _, err := echoKind(v).WriteEvent(v); refusedField(err) != "data.X" {
		t.Errorf("got %v", err)
	}
}

func TestFoldReceivesAnOmittedMapAsNil(t *testing.T) {
	type tagged struct {
		Tags map[string]int `json:",omitempty"`
	}
	m, _ := echoKind(tagged{}).modelOf()
	_, folded, err := m.writeEvent(tagged{Tags: map[string]int{}}, &Event{}, nil, valuePolicy{strict: true})
	if err != nil || folded.(tagged).Tags != nil {
		t.Errorf("got %#v, %v", folded, err)
	}
}

func TestStrictClientRefusesChangedCommands(t *testing.T) {
	c := &Client{opts: Options{Strict: true}} // it must not get as far as a connection
	v := boxed[string]{"\xff"}
	kind := echoKind(v)
	command, err := kind.Command("k", v)
	if err != nil {
		t.Fatal(err)
	}
	_, sendErr := kind.Send(t.Context(), c, "k", v, "")
	_, executeErr := c.Execute(t.Context(), command)
	_, transactErr := c.Transact(t.Context(), Transaction{Commands: []Command{command}})
	_, payloadErr := c.PayloadOf(v)
	for i, err := range []error{sendErr, executeErr, transactErr, payloadErr} {
		if refusedField(err) != "data.X" {
			t.Errorf("%d: got %v", i, err)
		}
	}
	command.Payload.Data = []byte("{}")
	if err := c.checkStrict(&command); err != nil {
		t.Errorf("a replaced payload was refused: %v", err)
	}
}

func TestStrictServiceRefusesChangedDecisions(t *testing.T) {
	forEachTransport(t, func(t *testing.T, play scriptRunner) {
		v := boxed[string]{"\xff"}
		for _, d := range []Decision[any]{
			{Events: []any{v}},
			{Reply: v},
			{Delete: true, Actions: []Action{Send("other", "k", "Add", v)}},
			{Delete: true, Actions: []Action{Send("counter", "k", "Add", v)}},
		} {
			kind := echoKind(v)
			kind.Decide = func(int, any, *About) (Decision[any], error) { return d, nil }
			for strict, want := range map[bool]string{false: `{"acceptance":{}}`, true: `{"failure":{"message":"*.X*"}}`} {
				play(t, Service{Kinds: []Kind{kind}, Strict: strict}, `
> {"tasks":[{"id":1,"kind":"counter","key":"k","session":1,"base":"TASK_BASE_COLD","commands":[{"name":"Add"}]}]}
< {"task_id":1,"decisions":[`+want+`]}
`)
			}
		}
	})
}
