package decimal

import (
	"encoding/hex"
	"strings"
	"testing"
)

func TestRoundTrip(t *testing.T) {
	for text, encoded := range map[string]string{
		"0": "00", "0.00": "00", "127": "7f", "1.28": "0080", "-0.128": "80", "-129": "ff7f", "-0.001": "ff",
		"18446744073709551616.0": "0a0000000000000000",
	} {
		n, scale, ok := Parse(text)
		if !ok || hex.EncodeToString(Bytes(n, 0)) != encoded {
			t.Fatalf("%s: parsed as %v, %v; want %s", text, n, ok, encoded)
		}
		for _, size := range []int{0, 16} {
			if got, ok := Format(Bytes(n, size), int64(scale)); got != text || !ok {
				t.Errorf("%s in %d bytes: formatted as %s, %v", text, size, got, ok)
			}
		}
	}
	if got, ok := Format([]byte{12}, -2); got != "1200" || !ok {
		t.Errorf("negative scale: %s, %v", got, ok)
	}
}

func TestNothingIsRounded(t *testing.T) {
	for text, want := range map[string]string{
		"1.5": "150", "1.500": "150", "15e-1": "150", "1E+2": "10000",
		"1.501": "", "01": "", "1.": "", "": "", "1e9999": "", "1e-9999": "", strings.Repeat("9", 2*MaxDigits): "",
	} {
		if n, ok := ParseAt(text, 2); ok != (want != "") || ok && n.String() != want {
			t.Errorf("%.20s: %v, %v; want %q", text, n, ok, want)
		}
	}
	if _, ok := Format([]byte{1}, 1<<40); ok {
		t.Error("an excessive scale was accepted")
	}
}
