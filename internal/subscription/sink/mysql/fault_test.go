package mysql

import (
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/subscription"
)

// TestOutageErrors checks which errors may be an outage, and therefore cannot skip or park an event on their own.
func TestOutageErrors(t *testing.T) {
	for want, states := range map[bool]map[uint16]string{
		true:  {3024: "HY000", 1969: "70100", 1317: "70100", 1206: "HY000", 1037: "HY001", 1047: "08S01", 3101: "40000", 9001: "\x00\x00\x00\x00\x00"},
		false: {1153: "08S01", 1366: "HY000", 1644: "HY000", 1242: "21000", 1365: "22012"},
	} {
		for number, state := range states {
			err := (&Dialect{Pool: &Pool{}}).Failure(&driver.MySQLError{Number: number, SQLState: [5]byte([]byte(state))})
			if got := subscription.AsFailure(err).MayBeOutage; got != want {
				t.Errorf("%d may be an outage: %v", number, got)
			}
		}
	}
}
