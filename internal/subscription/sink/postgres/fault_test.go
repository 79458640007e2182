package postgres

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/subscription"
)

// TestFaults checks the classification of SQLSTATE codes. A wrong one could park valid events, for example while the
// disk is full.
func TestFaults(t *testing.T) {
	for fault, codes := range map[subscription.Fault][]string{
		subscription.FaultEvent:     {"22001", "22003", "22P02", "22P05", "23502", "23503", "23505", "23514", "54000"},
		subscription.FaultTransient: {"40001", "40P01", "55P03", "26000", "42P05"},
		subscription.FaultSize:      {"57014"},
		subscription.FaultSink: {
			"08006", "25006", "28P01", "3D000", "3F000", "42501", "42703", "42804", "42P01", "42P10", "53100", "53200", "53300",
			"57P01", "57P02", "57P03", "58030",
		},
	} {
		for _, code := range codes {
			if got := faultOf(&pgconn.PgError{Code: code}); got != fault {
				t.Errorf("%s is fault %d, want %d", code, got, fault)
			}
		}
	}
	for code, want := range map[string]bool{"57014": true, "55006": true, "25P04": true, "XX000": true, "P0001": false, "21000": false, "23505": false} {
		if f := subscription.AsFailure((&Dialect{pool: &pool{}}).Failure(&pgconn.PgError{Code: code})); f.MayBeOutage != want {
			t.Errorf("%s may be an outage: %v", code, f.MayBeOutage)
		}
	}
	altered := &pgconn.PgError{Code: "0A000", Routine: "RevalidateCachedQuery"}
	if got := faultOf(altered); got != subscription.FaultTransient {
		t.Errorf("a column that was altered is fault %d", got)
	}
}
