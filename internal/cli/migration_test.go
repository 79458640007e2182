package cli

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// A node that finds a Chief of State journal does not serve until the journal is imported. The entities then have their
// previous states.
func TestMigrationFromChiefOfState(t *testing.T) {
	o := newJournalFixture(t)
	want := &anypb.Any{TypeUrl: "type.googleapis.com/bank.v1.Account", Value: []byte{8, 7}}
	for range 3 {
		if err := o.Write(t.Context(), "acc-1", &anypb.Any{TypeUrl: "type.googleapis.com/bank.v1.Credited", Value: []byte{8, 1}}, want); err != nil {
			t.Fatal(err)
		}
	}
	chief, addr := startAsChiefOfState(t, "Chief of State API is not available yet", o.environ...)
	if status := runCommand(t, false, nil, "status", "--addr", addr); status.code != 0 || !strings.Contains(status.out, "no: the database in COS_DB_HOST has a Chief of State journal") {
		t.Errorf("%+v", status)
	}
	if got := o.run(t.Context(), "import-journal", "--addr", addr); got.code != 0 {
		t.Fatalf("%+v", got)
	}
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for timeout := time.After(time.Minute); ; {
		resp, err := chief.GetState(t.Context(), &cospb.GetStateRequest{EntityId: "acc-1"})
		if err == nil {
			if !proto.Equal(resp.GetState(), want) || resp.GetMeta().GetRevisionNumber() != 3 {
				t.Errorf("%v", resp)
			}
			return
		}
		select {
		case <-tick.C:
		case <-timeout:
			t.Fatal(err)
		}
		if status.Code(err) != codes.Unavailable {
			t.Fatal(err)
		}
	}
}
