package typing

import (
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
	"github.com/sqlc-dev/meyer/parser"
)

// Lookup describes a statement whose result depends only on the rows of one table that have one key.
type Lookup struct {
	// Table is in lower case.
	Table string
	// Parameter is the number of the parameter that the key is compared with. If it is 0, the key is Literal.
	Parameter int
	Literal   string
}

// volatileFunctions may return another result for the same arguments.
var volatileFunctions = []string{"now", "random", "randomblob"}

// FindLookup reports whether a statement that SQLite has accepted is provably a Lookup. tableFunctions lists the
// table-valued functions, which read only their arguments.
func FindLookup(sql string, tableFunctions []string) (Lookup, bool) {
	parsed, err := parser.ParseStatement(sql)
	root, isSelect := parsed.(*ast.SelectStmt)
	if err != nil || !isSelect || root.With != nil || len(root.Cores) != 1 {
		return Lookup{}, false
	}
	query, isQuery := root.Cores[0].(*ast.SelectQuery)
	if !isQuery || len(query.From) == 0 || query.From[0].Name == nil {
		return Lookup{}, false
	}
	table := query.From[0]
	hasOtherInput := false
	ast.Walk(root, func(n ast.Node) bool {
		readsOther := n != ast.Node(table) && readsTable(n, tableFunctions)
		hasOtherInput = hasOtherInput || readsOther || isVolatile(n)
		return !hasOtherInput
	})
	found, isRestricted := requiredKey(query, query.Where)
	found.Table = fold(table.Name.Name.Name)
	return found, isRestricted && !hasOtherInput
}

// readsTable reports whether a node itself names a table.
func readsTable(n ast.Node, tableFunctions []string) bool {
	var name *ast.QualifiedName
	switch n := n.(type) {
	case *ast.TableRef:
		name = n.Name
	case *ast.InExpr:
		name = n.Table
	}
	return name != nil && !slices.Contains(tableFunctions, fold(name.Name.Name))
}

// isVolatile reports whether a node itself may read the clock or return a random value.
func isVolatile(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Literal:
		isClock := n.Kind == ast.LitCurrentDate || n.Kind == ast.LitCurrentTime || n.Kind == ast.LitCurrentTimestamp
		return isClock || fold(n.Value) == "now"
	case *ast.FuncCall:
		name := fold(n.Name.Name)
		if modifier, readsTime := firstModifier[name]; readsTime { // the time defaults to 'now', or may evaluate to it
			return len(n.Args) < modifier || referenceParts(n.Args[modifier-1]) == nil
		}
		return slices.Contains(volatileFunctions, name)
	}
	return false
}

// requiredKey returns the value that the key of a query's first table has whenever a condition is true.
func requiredKey(query *ast.SelectQuery, condition ast.Expr) (Lookup, bool) {
	e, isBinary := unparen(condition).(*ast.BinaryExpr)
	switch {
	case !isBinary:
	case e.Op == ast.OpAnd:
		if found, ok := requiredKey(query, e.X); ok {
			return found, true
		}
		return requiredKey(query, e.Y)
	case e.Op == ast.OpEq && isKeyOf(query, e.X):
		return keyValue(e.Y)
	case e.Op == ast.OpEq && isKeyOf(query, e.Y):
		return keyValue(e.X)
	}
	return Lookup{}, false
}

// isKeyOf reports whether an expression is the column key of a query's first table.
func isKeyOf(query *ast.SelectQuery, e ast.Expr) bool {
	table := query.From[0].Name.Name
	if alias := query.From[0].Alias; alias != nil {
		table = alias
	}
	switch parts := referenceParts(e); len(parts) {
	case 1: // json_each has a key too
		return len(query.From) == 1 && fold(parts[0].Name) == "key"
	case 2:
		return fold(parts[0].Name) == fold(table.Name) && fold(parts[1].Name) == "key"
	}
	return false
}

// referenceParts returns the qualifiers and the name of a column, or nil for any other expression.
func referenceParts(e ast.Expr) []*ast.Ident {
	switch e := unparen(e).(type) {
	case *ast.Ident:
		return []*ast.Ident{e}
	case *ast.QualifiedRef:
		return e.Parts
	}
	return nil
}

// keyValue describes an operand that is compared with a key by its exact text.
func keyValue(e ast.Expr) (Lookup, bool) {
	switch e := unparen(e).(type) {
	case *ast.BindParam:
		_, cast, _ := strings.Cut(fold(e.Raw), "::")
		return Lookup{Parameter: e.Number}, e.Number > 0 && (cast == "" || slices.Contains(parameterCasts[Text], cast))
	case *ast.Literal:
		if e.Kind == ast.LitInteger {
			n, err := strconv.ParseInt(e.Value, 10, 64)
			return Lookup{Literal: strconv.FormatInt(n, 10)}, err == nil
		}
		return Lookup{Literal: e.Value}, e.Kind == ast.LitString
	}
	return Lookup{}, false
}
