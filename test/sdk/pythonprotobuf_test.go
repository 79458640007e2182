//go:build unix

package sdk

import (
	"context"
	"testing"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// pythonSum sends a command, or serves the kind. Its fold fails for the first event, so it needs Go's snapshot.
const pythonSum = `
import sys
from gestadb import Client, Decision, Entity
from google.protobuf.wrappers_pb2 import Int64Value as N

def fold(state, event):
    assert event.value == 1
    return N(value=state.value + event.value)

total = Entity("sum", state=N, commands={"Add": N}, events={"Added": N}, fold=fold, snapshot_every=1,
               decide=lambda state, command, _: Decision([command], reply=command))
with Client(timeout=120) as db:
    if "serve" in sys.argv:
        db.serve(total, service="sum")
    else:
        outcome = db.execute(total, "k", N(value=2**60), return_state=True)
        assert outcome.reply_as(N) == outcome.state == total.decode_event(next(db.read("sum"))) == N(value=2**60)
`

// testPythonProtobuf sends a Protobuf command from Python to Go, and then the reverse, for the same entity.
func testPythonProtobuf(t *testing.T, s sdk) {
	type number = *wrapperspb.Int64Value
	sum := &client.Entity[number, number, number]{
		Kind:          "sum",
		Commands:      client.Commands[number]{"Add": {}},
		Events:        client.Events[number]{"Added": {0: {}}},
		SnapshotEvery: 1,
		Decide: func(_, command number, _ *client.About) (client.Decision[number], error) {
			return client.Decision[number]{Events: []number{command}, Reply: command}, nil
		},
		Fold: func(state, event number) number { return wrapperspb.Int64(state.Value + event.Value) },
	}
	addr, _ := startServer(t)
	db, err := client.New(client.Options{Addrs: []string{addr}, Timeout: testkit.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	served := make(chan error, 1)
	go func() { served <- db.Serve(ctx, client.Service{Name: "sum", Kinds: []client.Kind{sum}}) }()
	run(t, withEnv(s.command(s.driver[0], "-c", pythonSum), "GESTA_ADDR="+addr))
	stop()
	<-served

	handler := withEnv(s.command(s.driver[0], "-c", pythonSum, "serve"), "GESTA_ADDR="+addr)
	background(t, handler, true, terminate(handler))
	outcome, err := sum.Send(t.Context(), db, "k", wrapperspb.Int64(1), "second")
	if err != nil {
		t.Fatal(err)
	}
	reply := &wrapperspb.Int64Value{}
	if err := outcome.Reply.Into(reply); err != nil || reply.Value != 1 {
		t.Errorf("got the reply %v, %v; want 1", reply, err)
	}
	state, _, err := sum.State(t.Context(), db, "k")
	if err != nil || state.Value != 1<<60+1 {
		t.Errorf("got the state %v, %v; want 2^60+1", state, err)
	}
}
