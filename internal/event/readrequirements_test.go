package event

import (
	"reflect"
	"testing"
)

func TestReadRequirementsIncludes(t *testing.T) {
	n := ReadRequirements{Topics: []string{"*"}, Except: []string{"shop.*", "beats"}}
	for topic, want := range map[string]bool{"orders": true, "shop.orders": false, "beats": false, "beats.2": true, Cursors: false} {
		if got := n.Includes(topic); got != want {
			t.Errorf("Includes(%q) = %t", topic, got)
		}
	}
}

// TestRemovalWithExpiry checks that only a removal with an expiry uses the format that older releases reject.
func TestRemovalWithExpiry(t *testing.T) {
	for format, loss := range map[byte]TopicRemoval{
		recordFormat: {Topic: "b", Offset: 9, Floor: 3},
		expiryFormat: {Topic: "b", Offset: 9, Floor: 3, ExpiredUpTo: 8, Expiry: 2},
	} {
		r := Removal{Settings: Settings{Cluster: []byte("c"), Shard: 1, History: 1, SegmentBytes: 1 << 20}, Topics: []TopicRemoval{{Topic: "a", Offset: 1}, loss}}
		b := AppendRemoval([]byte{0}, &r)[1:]
		got, err := DecodeRemoval(b)
		if err != nil || b[0] != format || !reflect.DeepEqual(got.Topics, r.Topics) {
			t.Errorf("format %d, want %d: got %+v, %v", b[0], format, got.Topics, err)
		}
	}
}
