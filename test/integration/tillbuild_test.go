package integration

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

// amounts holds the fields of a command, an event or a state.
type amounts = map[string]int

type tillEvent struct {
	name    string
	version uint32
}

var (
	paidEvent     = tillEvent{"Paid", 0}
	refundedEvent = tillEvent{"Refunded", 0}
)

// tillBuild describes a build of an application that sums payments and refunds. Its Go types are derived from the lists
// of fields, so a change to the application is a change to this value.
type tillBuild struct {
	name            string
	commands        map[string][]string
	events          map[tillEvent][]string
	emits           map[string]tillEvent // by command
	state           []string
	stateVersion    uint32
	view            string
	columns         []string
	ignoresRefunds  bool
	refundsTips     bool // the fold of version 1 forgets to
	allowUnreadable bool
}

type tillEdit func(*tillBuild)

// newTillBuild returns version 1 after some edits.
func newTillBuild(edits ...tillEdit) *tillBuild {
	fields := []string{"price", "tip"}
	b := &tillBuild{
		name:     fmt.Sprint("build ", len(edits)+1),
		commands: map[string][]string{"Pay": fields, "Refund": fields},
		events:   map[tillEvent][]string{paidEvent: fields, refundedEvent: fields},
		emits:    map[string]tillEvent{"Pay": paidEvent, "Refund": refundedEvent},
		state:    fields, stateVersion: 1, view: "v1", columns: fields,
	}
	for _, edit := range edits {
		edit(b)
	}
	return b
}

// addAmount adds n to the field of that name, or else to the one with the same meaning. A fee is part of the price.
func addAmount(to amounts, fields []string, name string, n int) {
	if !slices.Contains(fields, name) {
		name = map[string]string{"fee": "price", "tip": "gratuity", "gratuity": "tip"}[name]
	}
	if slices.Contains(fields, name) {
		to[name] += n
	}
}

// structOf returns a struct with optional integer fields. Each name yields a different type.
func structOf(name any, fields []string, values amounts) any {
	var declared []reflect.StructField
	for _, field := range fields {
		tag := reflect.StructTag(fmt.Sprintf(`json:"%s,omitempty" of:"%v"`, field, name))
		declared = append(declared, reflect.StructField{Name: strings.ToUpper(field), Type: reflect.TypeFor[int](), Tag: tag})
	}
	v := reflect.New(reflect.StructOf(declared)).Elem()
	for i, field := range fields {
		v.Field(i).SetInt(int64(values[field]))
	}
	return v.Interface()
}

// amountsOf is the inverse of structOf.
func amountsOf(value any) amounts {
	values := amounts{}
	v := reflect.ValueOf(value)
	for i := range v.NumField() {
		values[strings.ToLower(v.Type().Field(i).Name)] = int(v.Field(i).Int())
	}
	return values
}

// tillReply has the state on which a command was decided.
type tillReply struct {
	Build string
	State amounts
}

func (b *tillBuild) decide(state amounts, command any, about *client.About) (client.Decision[any], error) {
	emitted := cmp.Or(b.emits[about.Command], paidEvent)
	values := amounts{}
	for name, n := range amountsOf(command) {
		addAmount(values, b.events[emitted], name, n)
	}
	d := client.Decision[any]{Events: []any{structOf(emitted, b.events[emitted], values)}, Reply: tillReply{b.name, state}}
	if about.Metadata["repeat"] != "" {
		d.Actions = []client.Action{client.Timer("repeat", about.Received.Add(24*time.Hour), about.Command, command)}
	}
	return d, nil
}

func (b *tillBuild) fold(state amounts, event any) amounts {
	state = maps.Clone(state)
	isRefund := reflect.TypeOf(event).Field(0).Tag.Get("of") == fmt.Sprint(refundedEvent)
	for name, n := range amountsOf(event) {
		switch {
		case !isRefund:
			addAmount(state, b.state, name, n)
		case name == "price" || b.refundsTips:
			addAmount(state, b.state, name, -n)
		}
	}
	addAmount(state, b.state, "entries", 1)
	return state
}

func (b *tillBuild) entity(kind string, snapshotEvery int) *client.Entity[amounts, any, any] {
	e := &client.Entity[amounts, any, any]{
		Kind: kind, Decide: b.decide, Fold: b.fold, Sends: []string{kind},
		New:      func() amounts { return amountsOf(structOf("state", b.state, nil)) },
		Commands: client.Commands[any]{}, Events: client.Events[any]{},
		StateVersion: b.stateVersion, SnapshotEvery: snapshotEvery, Strict: true, AllowUnreadable: b.allowUnreadable,
	}
	for name, fields := range b.commands {
		e.Commands[name] = structOf(name, fields, nil)
	}
	for event, fields := range b.events {
		if e.Events[event.name] == nil {
			e.Events[event.name] = client.Versions[any]{}
		}
		e.Events[event.name][event.version] = structOf(event, fields, nil)
	}
	if b.ignoresRefunds {
		e.Ignored = map[string][]uint32{refundedEvent.name: nil}
	}
	return e
}

func (b *tillBuild) service(kind string, snapshotEvery int) client.Service {
	kinds := []client.Kind{b.entity(kind, snapshotEvery)}
	return client.Service{Name: kind, Build: b.name, Kinds: kinds, Logger: slog.New(slog.DiscardHandler)}
}

func (b *tillBuild) viewName(kind string) string { return kind + "_" + b.view }

func (b *tillBuild) viewYAML(kind string) string {
	text := fmt.Sprintf("kind: view\nname: %s\ntopic: %s\nwith_state: true\nstate_version: %d\ncolumns:\n",
		b.viewName(kind), kind, b.stateVersion)
	for _, column := range b.columns {
		text += fmt.Sprintf("  %s: {value: state.%[1]s, type: integer}\n", column)
	}
	return text
}

func (b *tillBuild) query(kind string) client.Query {
	return client.Query{SQL: fmt.Sprintf("SELECT key, revision, %s FROM %s", strings.Join(b.columns, ", "), b.viewName(kind))}
}
