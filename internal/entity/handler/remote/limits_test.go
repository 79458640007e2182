package remote

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestFramesWithTooManyElementsAreRejected(t *testing.T) {
	field := func(number protowire.Number, value []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
	}
	// Every single list stays within its own limit.
	repeat := func(part []byte) []byte { return bytes.Repeat(part, 1000) }
	for name, frame := range map[string][]byte{
		"decisions": repeat(field(2, repeat(field(2, nil)))),
		"events":    field(2, repeat(field(2, field(1, repeat(field(1, nil)))))),
		"states":    field(2, repeat(field(2, field(1, repeat(field(6, nil)))))),
	} {
		if _, err := decodeFrame(frame); errs.CodeOf(err) != errs.TooLarge || errs.As(err).Details["limit"] != "frame_elements" {
			t.Errorf("%s: got %v, want the limit frame_elements", name, err)
		}
	}
}
