package cospb

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// TestIrregularFields checks the field numbers and kinds that differ from those of similar messages.
func TestIrregularFields(t *testing.T) {
	for name, c := range map[protoreflect.Name]struct {
		m      proto.Message
		number protoreflect.FieldNumber
	}{
		"subscription_id": {&SubscribeAllRequest{}, 2}, "meta": {&StateWrapper{}, 3}, "offsets": {&GetLatestOffsetByShardResponse{}, 1},
	} {
		f := c.m.ProtoReflect().Descriptor().Fields().ByName(name)
		if f == nil || f.Number() != c.number || f.IsList() {
			t.Errorf("%T.%s is %v", c.m, name, f)
		}
	}
	for _, m := range []proto.Message{&SubscribeResponse{}, &SubscribeAllResponse{}} {
		if f := m.ProtoReflect().Descriptor().Fields().ByName("subscription_id"); f == nil || f.Number() != 4 {
			t.Errorf("%T.subscription_id is %v", m, f)
		}
	}
}
