package typing

import (
	"fmt"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
	"github.com/sqlc-dev/meyer/parser"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Substitution replaces the tables of a statement with others that have the same columns.
type Substitution struct {
	// Table returns the replacement of a table, whose name is in lower case, or "" if it stays.
	Table func(name string) string
	// IsFullText reports whether a table also has a hidden column with its own name.
	IsFullText func(name string) bool
}

// substituter is the state of one call of Substitute.
type substituter struct {
	Substitution
	text  *rewriter // used only to edit the text, within its work budget
	edits []edit
	// names lists all identifiers, and fullText has the replacements of the full-text tables that the statement reads.
	names    []*ast.Ident
	fullText map[string]string
}

// Substitute edits a statement that SQLite has accepted. It infers no types, so it also works where Rewrite fails.
//
// A replacement gets the original name as its alias, so references to its columns stay as they are. That would not rename
// the hidden column of a full-text table, so every identifier with the name of such a table is replaced instead.
func Substitute(sql string, with Substitution) (_ string, err error) {
	defer errs.Recover(&err)
	parsed, err := parser.ParseStatement(sql)
	if err != nil {
		return "", fmt.Errorf("it could not be parsed: %w", err)
	}
	s := &substituter{Substitution: with, text: &rewriter{sql: sql}, fullText: map[string]string{}}
	s.visit(parsed, nil)
	for _, name := range s.names {
		if replacement := s.fullText[fold(name.Name)]; replacement != "" {
			s.edits = append(s.edits, edit{name.Span, sqlite.Quote(replacement)})
		}
	}
	s.keepColumnNames(parsed)
	edited := s.text.splice(ast.Span{Stop: len(sql)}, s.edits...)
	return edited.sql, s.text.err
}

func (s *substituter) visit(n ast.Node, with *withClause) {
	switch n := n.(type) {
	case *ast.SelectStmt:
		if n.With != nil {
			with = newWithClause(n.With, with)
		}
	case *ast.Ident:
		s.names = append(s.names, n)
	case *ast.InExpr:
		s.replace(n.Table, with)
	case *ast.TableRef:
		s.replace(n.Name, with)
		s.addAlias(n, with)
	}
	for _, child := range n.Children() {
		s.visit(child, with)
	}
}

// replacement returns the table that replaces the one with a name, which may be nil, or "" if there is none.
func (s *substituter) replacement(name *ast.QualifiedName, with *withClause) (table string, isFullText bool) {
	if name == nil {
		return "", false
	}
	folded := fold(name.Name.Name)
	if name.Schema == nil && with.find(folded) != nil {
		return "", false
	}
	return s.Table(folded), s.IsFullText(folded)
}

func (s *substituter) replace(name *ast.QualifiedName, with *withClause) {
	switch table, isFullText := s.replacement(name, with); {
	case table == "":
	case isFullText:
		s.fullText[fold(name.Name.Name)] = table
	default:
		s.edits = append(s.edits, edit{name.Name.Span, sqlite.Quote(table)})
	}
}

// addAlias names an item of FROM after the table that has been replaced in it. Except in the first item, SQLite ignores
// an alias within the parentheses around a single table, so it must follow them.
func (s *substituter) addAlias(ref *ast.TableRef, with *withClause) {
	inner := ref
	for ref.Join != nil && len(inner.List) == 1 {
		inner = inner.List[0]
	}
	table, isFullText := s.replacement(inner.Name, with)
	if table == "" || isFullText || ref.Alias != nil {
		return
	}
	end := inner.Name.End()
	if inner != ref {
		end = s.text.endOfTable(ref)
	}
	s.edits = append(s.edits, insertion(end, "as "+sqlite.Quote(inner.Name.Name.Name)))
}

// keepColumnNames adds an alias to each result column whose text, which may change, the statement uses as a name.
func (s *substituter) keepColumnNames(statement ast.Node) {
	used := map[string]bool{}
	for _, name := range s.names {
		used[fold(name.Name)] = true
	}
	ast.Walk(statement, func(n ast.Node) bool {
		c, isColumn := n.(*ast.ResultColumn)
		if !isColumn || c.Alias != nil || !s.text.spend(c.End()-c.Pos()) {
			return true
		}
		name := s.text.original(c.Span).sql
		if strings.ContainsAny(name, "( ") && used[fold(name)] { // a plain reference has the name of its column
			s.edits = append(s.edits, insertion(c.End(), "as "+sqlite.Quote(name)))
		}
		return true
	})
}
