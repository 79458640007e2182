package mysql

import (
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/test/servers"
)

func TestParse(t *testing.T) {
	a, err := Parse("mariadb://ada:p%40ss@db.example/shop?ssl-mode=disabled")
	if err != nil {
		t.Fatal(err)
	}
	if want := (Address{User: "ada", Password: "p@ss", Host: "db.example", Port: "3306", Database: "shop"}); *a != want {
		t.Errorf("%+v", a)
	}
	notACertificate := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(notACertificate, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	for address, words := range map[string]string{
		"postgres://ada:secret@db/shop":                              "mysql://",
		"mysql://ada:secret@/shop":                                   "host is missing",
		"mysql://ada:se%ret@db/shop":                                 "%40",
		"mysql://ada:secret@db/shop?tls=true":                        "ssl-mode",
		"mysql://ada:secret@db/shop?ssl-mode=on":                     "VERIFY_CA",
		"mysql://ada:secret@db/shop?ssl-ca=/none":                    "ssl-ca",
		"mysql://ada:secret@db/shop?ssl-ca=" + notACertificate:       "PEM",
		"mysql://ada:secret@db/shop?ssl-cert=" + notACertificate:     "ssl-key",
		"mysql://ada:secret@db/shop?ssl-mode=REQUIRED&ssl-mode=NONE": "repeated",
	} {
		if _, err := Parse(address); err == nil || !strings.Contains(err.Error(), words) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", address, err)
		}
	}
}

// TestTLS tests each ssl-mode against a server with a self-signed certificate.
func TestTLS(t *testing.T) {
	server, err := servers.StartMySQL("mysql")
	servers.Require(t, err)
	defer server.Stop()
	var dir string
	if err := open(t, server.URL).QueryRow("select @@datadir").Scan(&dir); err != nil {
		t.Fatal(err)
	}
	for mode, encrypted := range map[string]bool{
		"DISABLED": false, "PREFERRED": true, "REQUIRED": true, "VERIFY_CA&ssl-ca=" + dir + "ca.pem": true,
	} {
		var name, cipher string
		if err := open(t, server.URL+"?ssl-mode="+mode).QueryRow("show status like 'Ssl_cipher'").Scan(&name, &cipher); err != nil || (cipher != "") != encrypted {
			t.Errorf("%s: %q %v", mode, cipher, err)
		}
	}
	for _, mode := range []string{"VERIFY_CA", "VERIFY_IDENTITY", "VERIFY_IDENTITY&ssl-ca=" + dir + "ca.pem"} {
		if err := open(t, server.URL+"?ssl-mode="+mode).Ping(); err == nil || !strings.Contains(err.Error(), "certificate") {
			t.Errorf("%s: %v", mode, err)
		}
	}
}

func open(t *testing.T, address string) *sql.DB {
	t.Helper()
	a, err := Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	c, err := driver.NewConnector(a.Config())
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(c)
	t.Cleanup(func() { _ = db.Close() })
	return db
}
