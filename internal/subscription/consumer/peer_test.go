package consumer

import (
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// TestDeletedGroupIsDropped checks that the hub of a deleted subscription is dropped, and that a late request does not
// recreate it.
func TestDeletedGroupIsDropped(t *testing.T) {
	g := NewGroups(nil)
	g.SetExisting(map[string]bool{"mails_1": true})
	if _, err := g.Extend(t.Context(), "mails_1", []string{"0-x-1"}, time.Minute); err != nil || len(g.hubs) != 1 {
		t.Fatalf("%d hubs, error %v", len(g.hubs), err)
	}
	g.SetExisting(nil)
	if _, err := g.Extend(t.Context(), "mails_1", []string{"0-x-1"}, time.Minute); errs.CodeOf(err) != errs.NotFound || len(g.hubs) != 0 {
		t.Errorf("%d hubs are left, error %v", len(g.hubs), err)
	}
}

func TestOpaqueMessageIsEquivalentOnTheWire(t *testing.T) {
	recorded, err := proto.Marshal(&gestav1.RecordedEvent{Topic: "orders", Key: "a", Offset: 3, Event: &gestav1.Event{Id: "id", Data: []byte("{}")}})
	one := &Attempt{Name: "0-x-1", Event: &subscription.Event{Recorded: recorded, Failures: 2}}
	want, decodeErr := one.message(false)
	opaque, opaqueErr := one.message(true)
	encoded, marshalErr := proto.Marshal(opaque)
	var got gestav1.Delivery
	if err := errors.Join(err, decodeErr, opaqueErr, marshalErr, proto.Unmarshal(encoded, &got)); err != nil {
		t.Fatal(err)
	}
	if !proto.Equal(&got, want) || got.GetEvent().GetKey() != "a" {
		t.Errorf("got %v, want %v", &got, want)
	}
}
