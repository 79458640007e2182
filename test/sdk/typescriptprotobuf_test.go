//go:build unix

package sdk

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/typepb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// testTypeScriptProtobuf serves a Protobuf entity from Go and calls it from TypeScript, and then the reverse. The second
// handler continues from the snapshot and the events of the first.
func testTypeScriptProtobuf(t *testing.T, s sdk) {
	type field = *typepb.Field
	forms := &client.Entity[*typepb.Type, field, field]{
		Kind:          "form",
		Commands:      client.Commands[field]{"Add": {}},
		Events:        client.Events[field]{"Added": {0: {}}},
		Replies:       map[string]any{"Add": &wrapperspb.Int64Value{}},
		SnapshotEvery: 2,
		New:           func() *typepb.Type { return &typepb.Type{} },
		Decide: func(form *typepb.Type, f field, _ *client.About) (client.Decision[field], error) {
			return client.Decision[field]{Events: []field{f}, Reply: wrapperspb.Int64(int64(len(form.Fields)))}, nil
		},
		Fold: func(form *typepb.Type, f field) *typepb.Type {
			form.Fields = append(form.Fields, f)
			return form
		},
	}
	address, _ := startServer(t)
	db, err := client.New(client.Options{Addrs: []string{address}, Timeout: testkit.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	stop, err := db.StartServing(t.Context(), client.Service{Name: "forms", Kinds: []client.Kind{forms}})
	if err != nil {
		t.Fatal(err)
	}
	run(t, withEnv(s.command("node", "protobuf.js"), "GESTA_ADDR="+address))
	stop()

	handler := withEnv(s.command("node", "protobuf.js", "serve"), "GESTA_ADDR="+address)
	background(t, handler, true, terminate(handler))
	outcome, err := forms.Send(t.Context(), db, "f", &typepb.Field{Number: 4}, "")
	if err != nil {
		t.Fatal(err)
	}
	var reply wrapperspb.Int64Value
	if err := proto.Unmarshal(outcome.Reply.Data, &reply); err != nil || reply.Value != 3 {
		t.Errorf("reply = %v, %v; want 3", &reply, err)
	}
	want := &typepb.Type{Fields: []field{{Number: 1}, {Number: 2}, {Number: 3}, {Number: 4}}}
	if form, _, err := forms.State(t.Context(), db, "f"); err != nil || !proto.Equal(form, want) {
		t.Errorf("state = %v, %v; want %v", form, err, want)
	}
}
