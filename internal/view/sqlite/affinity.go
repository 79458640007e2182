package sqlite

import (
	"strings"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// A text column equals the number 7 only if it is '7', unless the number has numeric affinity: then '007' equals it too.
// SQLite does not report the affinity to a virtual table, so this file finds it as sqlite3ExprAffinity does.

// hasNumericOperand reports whether the value of a constraint may have numeric affinity. info is the address of the
// sqlite3_index_info.
func hasNumericOperand(info uintptr, c lib.Tsqlite3_index_constraint) bool {
	hidden := at[lib.THiddenIndexInfo](info + unsafe.Sizeof(lib.Tsqlite3_index_info{}))
	clause := at[lib.TWhereClause](hidden.FpWC)
	i := c.FiTermOffset
	for i >= clause.FnTerm {
		i -= clause.FnTerm
		clause = at[lib.TWhereClause](clause.FpOuter)
	}
	term := &slice[lib.TWhereTerm](clause.Fa, clause.FnTerm)[i]
	e := at[lib.TExpr](term.FpExpr)
	if e.Fop == lib.TK_IN && e.Fflags&lib.EP_xIsSelect != 0 {
		field := term.Fu.Fx.FiField // counts the columns of a row value from 1
		return isNumeric(resultColumn(e, max(field-1, 0)))
	}
	return e.FpRight != 0 && isNumeric(e.FpRight)
}

// isNumeric reports whether an expression may have numeric affinity.
func isNumeric(expression uintptr) bool {
	e := at[lib.TExpr](expression)
	switch {
	case e.Fop == lib.TK_COLUMN, e.Fop == lib.TK_AGG_COLUMN && e.Fy.FpTab != 0:
		table := at[lib.TTable](e.Fy.FpTab)
		columns := slice[lib.TColumn](table.FaCol, int32(table.FnCol))
		return e.FiColumn < 0 || columns[e.FiColumn].Faffinity >= lib.SQLITE_AFF_NUMERIC
	case e.Fop == lib.TK_SELECT:
		return isNumeric(resultColumn(e, 0))
	case e.Fop == lib.TK_SELECT_COLUMN:
		return isNumeric(resultColumn(at[lib.TExpr](e.FpLeft), int32(e.FiColumn)))
	case e.Fop == lib.TK_CAST:
		name := strings.ToLower(libc.GoString(e.Fu.FzToken))
		isText := strings.Contains(name, "text") || strings.Contains(name, "char") || strings.Contains(name, "clob")
		return !isText || strings.Contains(name, "int")
	case e.Fflags&(lib.EP_Skip|lib.EP_IfNullRow) != 0:
		return isNumeric(e.FpLeft)
	case e.Fop == lib.TK_FUNCTION && e.FaffExpr == lib.SQLITE_AFF_DEFER: // a column of an outer join with USING
		return isNumeric(listItem(e.Fx.FpList, 0))
	}
	return e.Fop == lib.TK_VECTOR || e.Fop == lib.TK_REGISTER || e.FaffExpr >= lib.SQLITE_AFF_NUMERIC
}

// resultColumn returns the expression of a subquery's column.
func resultColumn(subquery *lib.TExpr, i int32) uintptr {
	return listItem(at[lib.TSelect](subquery.Fx.FpList).FpEList, i)
}

func listItem(list uintptr, i int32) uintptr {
	const itemsOffset = 8 // they follow two counts
	return slice[lib.TExprList_item](list+itemsOffset, at[lib.TExprList](list).FnExpr)[i].FpExpr
}
