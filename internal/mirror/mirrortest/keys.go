package mirrortest

import "github.com/gesta-db/gesta/internal/event/tabledef"

// In a numeric column without a scale, 7.0 and 7.00 are the same key but different streams. Deleting the former
// spelling, as an erasure or a snapshot does, must not delete the row.
func testDecimalKeys(db *Database) {
	t := Define("amounts", 1, Column("id", tabledef.Type{Kind: tabledef.Decimal, Native: "numeric"}), Column("n", Integer))
	w := db.Mirror(defaults)
	w.Write(Defined(t), Read(t, "7.0", "1"), Read(t, "0.5", "2"), Read(t, "100", "3"))
	w.Write(Deleted(t, "7.0"), Inserted(t, "7.00", "4"), Read(t, "0.50", "5"))
	w.Write(Erased(t, "7.0"), Deleted(t, "7"), Deleted(t, "0.5"), Deleted(t, "100.0"))
	w.Expect(t, "7, 4", "0.5, 5", "100, 3")
	w.Write(Updated(t, "7.00", "6"), Deleted(t, "0.50"), Erased(t, "100"))
	w.Expect(t, "7, 6")
}
