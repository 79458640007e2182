package mysql

import "testing"

func TestJSONNullAfterDroppedNotNull(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.suite(t).CheckDroppedNotNull("alter table settings modify a json")
	})
}
