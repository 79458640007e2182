package cli

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"
)

func TestCheckArgOrder(t *testing.T) {
	for _, c := range []struct {
		first, second string
		ok            bool
	}{
		{"orders/7", "Placed", true}, {"orders", "orders/placed.v1", true}, {"orders/7", "{draft}", true}, {"Orders/7", "Placed", true},
		{"Placed", "orders/7", false}, {"orders/7", `{"total":5}`, false}, {"orders/7", `[1]`, false},
	} {
		if err := checkArgOrder(c.first, c.second, "…"); (err == nil) != c.ok {
			t.Errorf("%s %s: %v", c.first, c.second, err)
		}
	}
}

// The welcome message has commands that work when copied.
func TestWelcome(t *testing.T) {
	usual := bannerText("gesta", &node.Config{Data: "./gesta-data"}, "127.0.0.1:7070", "127.0.0.1:7080")
	if !strings.Contains(usual, "\n  gesta read orders\n") || !strings.Contains(usual, "http://127.0.0.1:7080/docs") || strings.Count(usual, "\n") != 9 ||
		!strings.Contains(usual, "Console: http://127.0.0.1:7080/console/\n") {
		t.Error(usual)
	}
	other := bannerText("bin/gesta", &node.Config{Data: "my data", TLSCert: "cert.pem", InitialAccess: "closed"}, "[::]:7070", "[::]:80")
	if !strings.Contains(other, "\n  bin/gesta read orders --tls-ca cert.pem --token-file 'my data/admin.token'\n") || !strings.Contains(other, "https://127.0.0.1:80/docs") {
		t.Error(other)
	}
}
