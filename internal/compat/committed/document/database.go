package document

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"regexp"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// Dialect is a database engine.
type Dialect string

// The supported dialects.
const (
	Postgres Dialect = "postgres"
	MySQL    Dialect = "mysql"
)

// Quote returns a quoted name.
func (d Dialect) Quote(name string) string {
	if d == MySQL {
		return sqllex.MySQL.Quote(name)
	}
	return sqllex.Postgres.Quote(name)
}

// QuoteTable quotes the name of a table, which may be qualified.
func (d Dialect) QuoteTable(name string) string {
	if schema, table, qualified := strings.Cut(name, "."); qualified {
		return d.Quote(schema) + "." + d.Quote(table)
	}
	return d.Quote(name)
}

// Database is the document of a database, or the connection of an ingestable.
type Database struct {
	Dialect    Dialect
	Connection Template
}

func readDatabase(sql *section) *Database {
	if strings.EqualFold(sql.text("dialect"), "sqlserver") {
		sql.fail("dialect", "is sqlserver, which Gesta does not support; use postgres or mysql")
	}
	return &Database{Dialect: Dialect(sql.oneOf("dialect", string(Postgres), string(MySQL))), Connection: sql.template("connectionString")}
}

// URL returns the connection URL in Gesta's format. An error has code errs.Invalid and never quotes the URL.
func (d *Database) URL(lookup Lookup) (string, error) {
	text, err := d.Connection.Expand(lookup)
	if err != nil {
		return "", err
	}
	u, err := parseConnection(d.Dialect, text)
	if err != nil {
		return "", FieldError(d.Connection.Field, "%s", err)
	}
	return u.String(), nil
}

// Location returns the server's address and the database's name, which identify the data. If the connection string
// cannot be expanded, both are that string.
func (d *Database) Location(lookup Lookup) (server, database string) {
	text, err := d.Connection.Expand(lookup)
	u, invalid := parseConnection(d.Dialect, text)
	if err != nil || invalid != nil {
		return d.Connection.Text, d.Connection.Text
	}
	port := cmp.Or(u.Port(), map[Dialect]string{Postgres: "5432", MySQL: "3306"}[d.Dialect])
	return net.JoinHostPort(strings.ToLower(u.Hostname()), port), strings.TrimPrefix(u.Path, "/")
}

// driverDSN matches the form user:password@tcp(host:port)/database?parameters of release 0.4.
var driverDSN = regexp.MustCompile(`^(?:([^:]*)(?::(.*))?@)?tcp\(([^()/]+)\)/([^?]*)(?:\?(.*))?$`)

func parseConnection(dialect Dialect, text string) (*url.URL, error) {
	if parts := driverDSN.FindStringSubmatch(text); parts != nil && dialect == MySQL {
		return toGestaMySQL(&url.URL{Scheme: "mysql", User: url.UserPassword(parts[1], parts[2]), Host: parts[3], Path: "/" + parts[4], RawQuery: parts[5]})
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Hostname() == "":
	case dialect == Postgres && (u.Scheme == "postgres" || u.Scheme == "postgresql"):
		return u, nil
	case dialect == MySQL && (u.Scheme == "mysql" || u.Scheme == "mysqls"):
		return toGestaMySQL(u)
	}
	if strings.HasPrefix(text, "$") {
		return nil, errors.New("is not a URL; to use an environment variable, write ${NAME}")
	}
	return nil, errors.New("must have the form " + string(dialect) + "://user:password@host:port/database, with special characters in the password percent-encoded")
}

// mysqlTLSModes maps the values of the parameters sslmode and tls to Gesta's ssl-mode.
var mysqlTLSModes = map[string]string{
	"disable": "DISABLED", "prefer": "PREFERRED", "require": "REQUIRED", "verify-ca": "VERIFY_CA", "verify-full": "VERIFY_IDENTITY",
	"false": "DISABLED", "preferred": "PREFERRED", "skip-verify": "REQUIRED", "true": "VERIFY_IDENTITY",
}

// toGestaMySQL translates the TLS parameters of a MySQL URL, and drops those that configure Committed's driver.
func toGestaMySQL(u *url.URL) (*url.URL, error) {
	given, translated := u.Query(), url.Values{}
	mode := cmp.Or(given.Get("sslmode"), given.Get("tls"))
	if mode == "" && u.Scheme == "mysqls" {
		mode = "verify-full"
	}
	if mode != "" && mysqlTLSModes[mode] == "" {
		return nil, errors.New("has an invalid sslmode; use disable, prefer, require, verify-ca or verify-full")
	}
	for name, value := range map[string]string{
		"ssl-mode": mysqlTLSModes[mode], "ssl-ca": given.Get("sslrootcert"), "ssl-cert": given.Get("sslcert"), "ssl-key": given.Get("sslkey"),
	} {
		if value = cmp.Or(value, given.Get(name)); value != "" {
			translated.Set(name, value)
		}
	}
	u.Scheme, u.RawQuery = "mysql", translated.Encode()
	return u, nil
}
