package mirrortest

func testExistingTableWithoutKey(db *Database) {
	db.Exec("create table audit (n integer)")
	db.Exec("insert into audit values (1), (2)")
	w, t := db.Mirror(defaults), Define("audit", 0, Column("n", Integer))
	w.Write(Defined(t), Truncated(t), Read(t, "2"))
	w.Expect(t, "2")
}
