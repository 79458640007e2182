package writeside

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/test/testcluster"
)

func TestProcessCommandAndGetState(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a := &application{}
		conn := start(t, a)
		if _, err := state(t, conn, "one"); err != nil {
			wantStatus(t, err, codes.NotFound, "")
		} else {
			t.Error("an entity without events has a state")
		}
		first, second := send(t, conn, "one", "a"), send(t, conn, "one", "b")
		if string(first.GetState().GetValue()) != "a" || first.GetMeta().GetRevisionNumber() != 1 || first.GetMeta().GetEntityId() != "one" {
			t.Errorf("first response is %v", first)
		}
		if string(second.GetState().GetValue()) != "ab" || second.GetMeta().GetRevisionNumber() != 2 || second.GetMeta().GetRevisionDate() == nil {
			t.Errorf("second response is %v", second)
		}
		got, err := state(t, conn, "one")
		if err != nil || !proto.Equal(got.GetState(), second.GetState()) || !proto.Equal(got.GetMeta(), second.GetMeta()) {
			t.Errorf("state is %v %v, but the command returned %v", got, err, second)
		}
	})
}
