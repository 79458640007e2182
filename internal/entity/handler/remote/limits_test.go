package remote

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func nested(number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
}

func repeat(part []byte) []byte { return bytes.Repeat(part, 1000) }

func TestFramesWithTooManyElementsAreRejected(t *testing.T) {
	_, err := decodeFrame(repeat(nested(2, repeat(nested(2, nil))))) // every result is small
	if errs.CodeOf(err) != errs.TooLarge || errs.As(err).Details["limit"] != "frame_elements" {
		t.Errorf("got %v, want the limit frame_elements", err)
	}
}

func TestResultWithTooManyElementsFailsOnlyItsTask(t *testing.T) {
	accept := func(fields []byte) []byte { return nested(2, nested(1, fields)) }
	result := func(id byte, decisions []byte) []byte { return nested(2, append(decisions, 1<<3, id)) }
	for name, decisions := range map[string][]byte{
		"events":                 repeat(accept(repeat(nested(1, nil)))),
		"states":                 repeat(accept(repeat(nested(6, nil)))),
		"states of one decision": accept(bytes.Repeat(nested(6, nil), 65_537)),
		"only with the others":   accept(bytes.Repeat(nested(1, nil), maxFrameElements-3)),
	} {
		largeEvent := accept(nested(1, make([]byte, 200<<10)))
		credit := []byte{3 << 3, 7}
		f, err := decodeFrame(slices.Concat(result(1, largeEvent), result(2, decisions), result(3, accept(nil)), credit))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got []string
		for _, r := range f.Results {
			got = append(got, fmt.Sprint(r.TaskID, len(r.Decisions), r.Failed))
		}
		if want := []string{"1 1 false", "2 0 true", "3 1 false"}; !slices.Equal(got, want) || f.Credit != 7 {
			t.Errorf("%s: got the credit %d and %q, want 7 and %q (task, decisions, failed)", name, f.Credit, got, want)
		}
	}
}
