package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestInvalidAdminTokenFileFailsStart(t *testing.T) {
	conf := testConfig(t, t.TempDir())
	conf.AdminTokenFile = filepath.Join(t.TempDir(), "missing")
	if _, err := Start(t.Context(), conf); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "admin_token_file" {
		t.Errorf("a missing file: %v", err)
	}
	conf.AdminTokenFile = strings.Repeat("3f", 32)
	if _, err := Start(t.Context(), conf); errs.CodeOf(err) != errs.Invalid || strings.Contains(err.Error(), conf.AdminTokenFile) {
		t.Errorf("a token instead of a file name: %v", err)
	}
}

func TestAdminTokenIsRegeneratedAndPrivate(t *testing.T) {
	conf := testConfig(t, t.TempDir())
	var tokens []string
	for range 2 {
		n := start(t, conf)
		name := filepath.Join(conf.Data, authn.TokenName)
		info, err := os.Stat(name)
		if err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Fatal(info, err)
		}
		text, err := os.ReadFile(name)
		if err != nil || strings.TrimSpace(string(text)) != n.adminAuth.Load().Token() {
			t.Fatalf("%s %v", text, err)
		}
		tokens = append(tokens, n.adminAuth.Load().Token())
		if err := n.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if tokens[0] == tokens[1] || !strings.HasPrefix(tokens[0], "gesta_") {
		t.Error(tokens)
	}
}
