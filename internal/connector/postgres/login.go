// Package postgres holds the code that PostgreSQL sources, sinks and mirrors share.
package postgres

import (
	"cmp"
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
		server := rejectionIn(err)
		if server == nil {
			return ""
		}
		return secrets.Redact(server.Message) + " (" + server.Code + ")"
	})
}

// rejectionIn returns the error with which a server has rejected the credential, or nil. The driver tries each host, with
// and without TLS. A refusal by pg_hba.conf does not count if another attempt shows that the server is not ready, because
// a backoff would prolong its failover.
func rejectionIn(err error) *pgconn.PgError {
	notReady := errors.Is(err, pgconn.ErrReadOnlyConnection) || errors.Is(err, pgconn.ErrStandbyConnection)
	var refusal *pgconn.PgError
	for _, e := range serverErrors(err) {
		switch {
		case failsAuthentication(e):
			return e
		case strings.HasPrefix(e.Code, "28"):
			refusal = cmp.Or(refusal, e)
		default:
			notReady = true
		}
	}
	if notReady {
		return nil
	}
	return refusal
}

// failsAuthentication reports whether the server has checked a credential and found it wrong. LDAP and PAM have no code
// of their own, and PgBouncer uses one code for all of its errors.
func failsAuthentication(e *pgconn.PgError) bool {
	inPooler := e.Code == "08P01" && strings.Contains(e.Message, "authentication failed")
	return e.Code == "28P01" || e.Routine == "auth_failed" || inPooler
}

// serverErrors returns the server's error for each attempt that has one.
func serverErrors(err error) (all []*pgconn.PgError) {
	attempts := []error{err}
	var joined interface{ Unwrap() []error }
	if errors.As(err, &joined) {
		attempts = joined.Unwrap()
	}
	for _, attempt := range attempts {
		var server *pgconn.PgError
		if errors.As(attempt, &server) {
			all = append(all, server)
		}
	}
	return all
}
