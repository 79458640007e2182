package gateway

import (
	"testing"

	"google.golang.org/protobuf/proto"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/entity"
)

func TestForwardedStateQueryKeepsItsOptions(t *testing.T) {
	const unreadable = `{"Archived":[1]}`
	sent := &gestav1.StateRequest{Kind: "post", Key: "a", StateVersion: proto.Uint32(2)}
	if err := attachStateOptions(sent, &peerv1.StateOptions{Unreadable: unreadable, Unverified: true}); err != nil {
		t.Fatal(err)
	}
	body, err := proto.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}
	received := &gestav1.StateRequest{}
	if err := proto.Unmarshal(body, received); err != nil {
		t.Fatal(err)
	}
	c := &entity.Call{}
	err = applyStateOptions(received, c)
	if err != nil || c.Unreadable.Encode() != unreadable || !c.Unverified || received.GetStateVersion() != 2 {
		t.Errorf("got the events %v and Unverified %t for %v: %v", c.Unreadable, c.Unverified, received, err)
	}
}
