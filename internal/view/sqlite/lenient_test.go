package sqlite

import (
	"fmt"
	"testing"
)

// Clients log each distinct warning, so its text must not vary with parameters or rows.
func TestMisreadDoesNotDependOnTheValue(t *testing.T) {
	c := openMemory(t, "")
	c.SetLenient(true)
	for _, function := range []string{"modifier", "timestamp"} {
		sql := fmt.Sprintf("select %q(?)", InternalPrefix+function)
		column(t, c, sql, "+1 week")
		first := c.Misread()
		column(t, c, sql, "-2 Weeks")
		if first == "" || c.Misread() != first {
			t.Errorf("%s: got %q and %q", function, first, c.Misread())
		}
	}
}
