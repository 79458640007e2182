package compat

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
)

// tabSchema makes the server store the JSON that is appended to the topic protobuf as Protobuf.
const tabSchema = `
kind: schema
name: tab
topic: protobuf
type: Set
versions:
  0:
    message: till.Tab
    proto: |
      syntax = "proto3";
      package till;
      import "google/protobuf/timestamp.proto";
      import "google/protobuf/wrappers.proto";
      message Tab {
        enum Status { OPEN = 0; CLOSED = 1; }
        message Item { string sku = 1; sint64 cents = 2; }
        int64 cents = 1;
        uint64 serial = 2;
        int32 count = 3;
        double price = 4;
        string name = 5;
        bool paid = 6;
        Status status = 7;
        repeated Item items = 8;
        repeated fixed64 ids = 9;
        map<string, int64> limits = 10;
        google.protobuf.Timestamp due = 11;
        google.protobuf.Int64Value tip = 12;
        bytes blob = 13;
      }
`

var sampleTabs = []string{
	`{"cents": 0, "serial": 40, "count": 3, "price": 19.9, "name": "Ann Lee", "paid": true, "status": "CLOSED", "tip": 0,
	  "items": [{"sku": "a", "cents": 40}, {"sku": "b", "cents": 0}], "ids": [40, 7], "limits": {"day": 40},
	  "due": "2026-03-01T09:00:00Z", "blob": "aGk="}`,
	`{"cents": 40, "serial": 0, "count": -2, "price": 0.1, "name": "40", "paid": false, "status": "OPEN", "tip": 40,
	  "items": [{"sku": "é", "cents": -5}], "ids": [0], "limits": {"day": 0}, "due": "1990-06-01T00:00:00.500Z"}`,
	`{"cents": -25000000, "serial": 9007199254740993, "count": 0, "price": -2.5, "name": " Łódź ", "items": [], "ids": []}`,
	`{}`,
}

// startExpressions evaluates inputs of the form "TOPIC VARIABLE USE EXPRESSION". The topic is json or protobuf, and $ in
// the expression stands for the variable, data or state. The use is "filter", "untyped" or the type of a view's column.
// If " where CONDITION" follows, the outcome has the keys of the rows whose column v satisfies that SQL condition.
func startExpressions(t *testing.T, program string) evaluator {
	n := startInstance(t, program)
	must(t, n.apply(tabSchema))
	for i, data := range sampleTabs {
		n.store("json", fmt.Sprint(i), "Set", data)
		n.store("protobuf", fmt.Sprint(i), "Set", data)
	}
	n.attachTabs()
	return func(text string) outcome {
		definition, condition, hasCondition := strings.Cut(text, " where ")
		words := strings.SplitN(definition, " ", 4)
		topic, variable, use := words[0], words[1], words[2]
		expression := strings.ReplaceAll(words[3], "$", variable)
		if use == "filter" {
			return n.filter(topic, expression)
		}
		column := map[string]string{"value": expression}
		if use != "untyped" {
			column["type"] = use
		}
		name := nameFor(text)
		err := n.apply(fmt.Sprintf("{kind: view, name: %s, topic: %s, with_state: %t, columns: {v: %s}}",
			name, topic, variable == "state", jsonText(column)))
		if err != nil {
			return refused(err)
		}
		sql := "select v, _error is not null as failed from " + name
		if hasCondition {
			sql = "select key from " + name + " where " + condition
		}
		o := n.query(client.Query{SQL: sql + " order by key"})
		must(t, n.DeleteResource(t.Context(), "view", name))
		return o
	}
}

// filter returns the keys of the events that match an expression.
func (n *instance) filter(topic, expression string) (o outcome) {
	options := client.ReadOptions{Where: expression}
	for e, err := range n.Read(n.t.Context(), client.TopicScope(topic), options).All() {
		if err != nil {
			return refused(err)
		}
		o.Rows = append(o.Rows, []cell{cellOf(e.Key)})
		o.answered = true
	}
	return o
}

// attachTabs attaches a handler for both topics. It uses the protocol directly, because the SDK needs generated messages.
func (n *instance) attachTabs() {
	t := n.t
	schema, err := n.Resource(t.Context(), "schema", "tab")
	must(t, err)
	var spec struct {
		Versions map[int]struct{ Descriptors []byte }
	}
	must(t, json.Unmarshal(schema.Spec, &spec))
	hello := &gestav1.Hello{Service: "till", Protocol: 1, Credit: 100, Descriptors: spec.Versions[0].Descriptors}
	for kind, state := range tabStateTypes {
		hello.Kinds = append(hello.Kinds, &gestav1.EntityKind{
			Name:     kind,
			Commands: []*gestav1.CommandType{{Name: "Set"}},
			Events:   []*gestav1.EventType{{Name: "Set", Versions: []uint32{0}}},
			State:    &gestav1.StateType{Name: state, Version: 1},
		})
	}
	conn, err := grpc.NewClient(n.addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	t.Cleanup(func() { must(t, conn.Close()) })
	stream, err := gestav1.NewRuntimeClient(conn).Attach(t.Context())
	must(t, err)
	must(t, stream.Send(&gestav1.HandlerFrame{Hello: hello}))
	frame, err := stream.Recv()
	must(t, err)
	go func() {
		for ; err == nil; frame, err = stream.Recv() {
			for _, task := range frame.Tasks {
				// After a failure, Recv ends the loop.
				_ = stream.Send(&gestav1.HandlerFrame{Credit: 1, Results: []*gestav1.Result{foldTab(task)}})
			}
		}
	}()
}

var tabStateTypes = map[string]string{"json": "tab", "protobuf": "till.Tab"}

// foldTab returns the data of an entity's last event as its state.
func foldTab(task *gestav1.Task) *gestav1.Result {
	state := task.Carried
	for _, e := range task.Events {
		state = &gestav1.EntityState{
			Type: tabStateTypes[task.Kind], Version: 1, Revision: e.Revision,
			ContentType: e.Event.ContentType, Data: e.Event.Data,
		}
	}
	return &gestav1.Result{TaskId: task.Id, Revision: task.Revision, State: state}
}
