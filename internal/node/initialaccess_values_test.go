package node

import "testing"

func TestInitialAccessSynonyms(t *testing.T) {
	for value, enforced := range map[string]bool{"permissive": false, "open": false, "enforced": true, "closed": true} {
		c := Config{InitialAccess: value}
		if err := c.checkInitialAccess(); err != nil || c.StartsEnforced() != enforced {
			t.Errorf("%s: got enforced = %t, %v; want %t", value, c.StartsEnforced(), err, enforced)
		}
	}
}
