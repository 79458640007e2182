package redact

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestStore(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"orders-db": "postgres://a:b@c/d\r\n", "marked": "\ufeffkey", "utf-16": "\xff\xfek\x00\r\x00\n\x00", "empty": "\n", "both": "file"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	variables := map[string]string{"GESTA_SECRET_MAIL_TOKEN": "Bearer x", "GESTA_SECRET_BOTH": "variable"}
	s := Store{Dir: dir, Env: func(name string) (string, bool) { v, ok := variables[name]; return v, ok }}
	for name, want := range map[string]string{"orders-db": "postgres://a:b@c/d", "marked": "key", "utf-16": "k", "mail-token": "Bearer x", "both": "file"} {
		if got, err := s.Get(name); err != nil || got != want {
			t.Errorf("%s is %q, %v", name, got, err)
		}
	}
	for name, code := range map[string]errs.Code{"empty": errs.Invalid, "none": errs.NotFound} {
		if _, err := s.Get(name); errs.CodeOf(err) != code {
			t.Errorf("%s: %v", name, err)
		}
	}
	// Existing backups are encrypted with these values.
	s.Verbatim = true
	for name, want := range map[string]string{"orders-db": "postgres://a:b@c/d", "marked": "key", "utf-16": "\xff\xfek\x00\r\x00\n\x00"} {
		if got, err := s.Get(name); err != nil || got != want {
			t.Errorf("verbatim %s is %q, %v", name, got, err)
		}
	}
	s.Dir = ""
	if _, err := s.Get("orders-db"); err == nil || !strings.Contains(err.Error(), "GESTA_SECRET_ORDERS_DB") {
		t.Error(err)
	}
}
