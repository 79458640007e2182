package mysql

import (
	"net/netip"
	"testing"
)

func TestInet6HasMariaDBText(t *testing.T) {
	for _, want := range []string{
		"::", "::1", "::100", "::0.1.0.0", "::ffff:0.0.0.0", "::fffe:1:2", "::2:3:4:5:6:7:8", "1:2:3:4:5:6:7::",
		"1::2:0:3:4:5:6", "1:0:2::3:0:0", "1:2:3:4:5:6:7:abcd",
	} {
		got, err := appendMariaDBType(nil, "inet6", netip.MustParseAddr(want).AsSlice())
		if err != nil || string(got) != want {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	}
}
