package postgres

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// The yen has no fraction digits, so the C locale would show 1,234 yen as $12.34.
func TestMoneyKeepsItsScale(t *testing.T) {
	database(t) // starts the shared servers without the locales below
	dir, err := os.MkdirTemp("", "gesta-locales")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	must(t, os.Chmod(dir, 0o755)) // the server can run as another user
	// These few fields compile much faster than a complete locale. localedef fails because of the missing categories,
	// but -c makes it write the result.
	for name, digits := range map[string]string{"zero": "0", "two": "2"} {
		definition := filepath.Join(dir, name+".def")
		must(t, os.WriteFile(definition, []byte("LC_MONETARY\ncurrency_symbol \"Y\"\nmon_decimal_point \".\"\n"+
			"mon_thousands_sep \",\"\nfrac_digits "+digits+"\np_cs_precedes 1\np_sep_by_space 0\nEND LC_MONETARY\n"), 0o644))
		out, _ := exec.CommandContext(t.Context(), "localedef", "-c", "-i", definition, filepath.Join(dir, name)).CombinedOutput()
		if _, err := os.Stat(filepath.Join(dir, name, "LC_MONETARY")); err != nil {
			t.Skipf("NOTE: localedef cannot create a locale: %s", out)
		}
	}
	t.Setenv("LOCPATH", dir)
	server, _ := dedicatedServer(t)
	for locale, want := range map[string]string{"zero": "Y1,234", "two": "$1,234.00"} {
		t.Run(locale, func(t *testing.T) {
			sql := sessionAt(t, server.URL)
			run(t, sql, "alter database postgres set lc_monetary = "+locale+"; set lc_monetary = "+locale)
			run(t, sql, "create table "+locale+"(id int primary key, price money); insert into "+locale+" values (1, 1234)")
			j := newFakeLog(t, settings{url: server.URL, tables: []tableName{{"public", locale}}})
			must(t, j.open())
			j.readUntil("R " + locale + " >1," + want)
			run(t, sql, "insert into "+locale+" values (2, 1234)")
			j.readUntil("I " + locale + " >2," + want)
		})
	}
}
