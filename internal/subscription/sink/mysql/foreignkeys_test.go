package mysql

import "testing"

func TestForeignKeyCycles(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) { db.suite(t).CheckForeignKeys() })
}
