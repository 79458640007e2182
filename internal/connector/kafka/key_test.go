package kafka

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

func TestKeysRoundTrip(t *testing.T) {
	for want, key := range map[string][]byte{
		"": {}, "a": []byte("a"), "\x00": {0}, `a\\b`: []byte(`a\b`), `\N3`: nil, `\xff\xfeé`: []byte("\xff\xfeé"), `\\N3`: []byte(`\N3`),
	} {
		if got := StreamKey(key, 3); got != want {
			t.Errorf("%q became %q, want %q", key, got, want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.SliceOf(rapid.OneOf(rapid.Byte(), rapid.SampledFrom([]byte(`\xN01`)))).Draw(t, "key")
		if len(key) == 0 && rapid.Bool().Draw(t, "null") {
			key = nil
		}
		text := StreamKey(key, 7)
		back, partition := RecordKey(text)
		if !bytes.Equal(back, key) || (back == nil) != (key == nil) || (partition == 7) != (key == nil) {
			t.Fatalf("%q became %q, and that %q in partition %d", key, text, back, partition)
		}
	})
}
