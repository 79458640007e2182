package cli

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/internal/node"
)

// The welcome message has commands that work when copied.
func TestBanner(t *testing.T) {
	usual := servecmd.BannerText("gesta", &node.Config{Data: "./gesta-data"}, "127.0.0.1:7070", "127.0.0.1:7080")
	if !strings.Contains(usual, "\n  gesta read orders\n") || !strings.Contains(usual, "http://127.0.0.1:7080/docs") || strings.Count(usual, "\n") != 9 ||
		!strings.Contains(usual, "Console: http://127.0.0.1:7080/console/\n") {
		t.Error(usual)
	}
	other := servecmd.BannerText("bin/gesta", &node.Config{Data: "my data", TLSCert: "cert.pem", InitialAccess: "closed"}, "[::]:7070", "[::]:80")
	if !strings.Contains(other, "\n  bin/gesta read orders --tls-ca cert.pem --token-file 'my data/admin.token'\n") || !strings.Contains(other, "https://127.0.0.1:80/docs") {
		t.Error(other)
	}
}
