package postgres

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/login"
)

// The driver tries each host with and without TLS, and joins the errors.
func TestFailedFallbackIsNotAlwaysARejection(t *testing.T) {
	noEntry := &pgconn.PgError{Code: "28000", Message: "no pg_hba.conf entry, no encryption"}
	wrongPassword := &pgconn.PgError{Code: "28P01", Message: "password authentication failed"}
	wrongInLDAP := &pgconn.PgError{Code: "28000", Message: "LDAP authentication failed", Routine: "auth_failed"}
	wrongInPooler := &pgconn.PgError{Code: "08P01", Message: "SASL authentication failed"}
	starting := &pgconn.PgError{Code: "57P03", Message: "the database system is starting up"}
	readOnly := fmt.Errorf("ValidateConnect failed: %w", pgconn.ErrReadOnlyConnection)
	for _, c := range []struct {
		attempts []error
		rejected bool
	}{
		{[]error{readOnly, noEntry}, false},
		{[]error{pgconn.ErrStandbyConnection, noEntry}, false},
		{[]error{noEntry, starting}, false},
		{[]error{starting, noEntry}, false},
		{[]error{errors.New("server refused TLS connection"), noEntry}, true},
		{[]error{starting, wrongPassword}, true},
		{[]error{readOnly, wrongPassword}, true},
		{[]error{starting, wrongInLDAP}, true},
		{[]error{wrongInPooler}, true},
	} {
		account := Account(login.NewRegistry(), &pgconn.Config{}, redact.Of())
		_, err := login.Connect(t.Context(), account, func(context.Context) (any, error) {
			return nil, fmt.Errorf("failed to connect: %w", errors.Join(c.attempts...))
		})
		if got := login.IsRejected(err); got != c.rejected {
			t.Errorf("%q is a rejection: %t, want %t", c.attempts, got, c.rejected)
		}
	}
}
