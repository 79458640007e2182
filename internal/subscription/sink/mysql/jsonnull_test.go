package mysql

import "testing"

func TestJSONNullAfterDroppedNotNull(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		db.suite(t).CheckDroppedNotNull("alter table settings modify a json")
	})
}
