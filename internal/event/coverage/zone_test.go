package coverage

import "testing"

func TestTimeZoneOf(t *testing.T) {
	for name, isUTC := range map[string]bool{
		"UTC": true, "Etc/UTC": true, "GMT": true, "Etc/GMT+0": true, "+00:00": true, "<+00>-00": true,
		"Europe/London": false, "Etc/GMT+10": false, "+00:30": false, "GMT0BST": false,
	} {
		if got := TimeZoneOf(name); (got == "") != isUTC {
			t.Errorf("%s: got %q, want UTC: %t", name, got, isUTC)
		}
	}
}
