package mysql

import "testing"

func TestForeignKeyCycles(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) { db.suite(t).CheckForeignKeys() })
}
