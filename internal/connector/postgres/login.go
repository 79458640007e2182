// Package postgres holds the code that PostgreSQL sources, sinks and mirrors share.
package postgres

import (
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/login"
)

// Account returns the account for a configuration. The database is part of the credential, because pg_hba.conf can
// reject a user for one database only.
func Account(logins *login.Registry, c *pgconn.Config, secrets redact.Redactor) *login.Account {
	name := fmt.Sprintf("postgres %q %d %q %q %s", c.Host, c.Port, c.User, c.Database, login.DescribeTLS(c.TLSConfig))
	return logins.Account(login.Credential{Account: name, Secret: c.Password}, func(err error) string {
		var server *pgconn.PgError
		if !errors.As(err, &server) || !rejectsLogin(server) {
			return ""
		}
		return secrets.Redact(server.Message) + " (" + server.Code + ")"
	})
}

// rejectsLogin reports whether the server has rejected a credential. PgBouncer uses one code for all of its errors.
func rejectsLogin(e *pgconn.PgError) bool {
	return strings.HasPrefix(e.Code, "28") || e.Code == "08P01" && strings.Contains(e.Message, "authentication failed")
}
