package mysql

import (
	"context"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/mirror/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// ColumnTypes maps the columns of a definition to types.
func (d *mirrorDialect) ColumnTypes(ctx context.Context, s *session, def *tabledef.Table) ([]string, error) {
	if err := checkNameCharacters(def); err != nil {
		return nil, err
	}
	server := d.server.Load()
	types, err := server.columnTypes(def)
	for i := 0; i < len(types) && err == nil; i++ {
		var ambiguous bool
		t := parseType(types[i])
		if ambiguous, err = hasEqualLabels(ctx, s, t); ambiguous {
			t.collation = binaryCollation[server.maria]
			types[i] = t.String()
		}
	}
	return types, err
}

func exceedsUTF8MB3(name string) bool {
	return strings.ContainsFunc(name, func(r rune) bool { return r > 0xffff })
}

// checkNameCharacters fails if a name has a character outside of utf8mb3, which MySQL would replace with a question mark.
func checkNameCharacters(def *tabledef.Table) error {
	failure := func(column, name string) error {
		return &subscription.Failure{Fault: subscription.FaultSink, Table: def.QualifiedName(), Column: column,
			Message: "the name " + name + " has a character above U+FFFF, which the target does not allow in names; " +
				"leave the table out of the subscription's topics"}
	}
	if exceedsUTF8MB3(def.QualifiedName()) {
		return failure("", def.QualifiedName())
	}
	for _, c := range def.Columns {
		if exceedsUTF8MB3(c.Name) {
			return failure(c.Name, c.Name)
		}
	}
	return nil
}

// hasEqualLabels reports whether two labels of an ENUM or SET are equal under its collation. Only a non-strict session
// can create such a type, and the server stores the first of those labels in place of the others.
func hasEqualLabels(ctx context.Context, s *session, t *sqlType) (bool, error) {
	if len(t.labels) < 2 {
		return false, nil
	}
	charset, _, _ := strings.Cut(t.collation, "_")
	weights := make([]string, len(t.labels))
	for i, label := range t.labels {
		weights[i] = fmt.Sprintf("hex(weight_string(convert(%s using %s) collate %s))", text(label), quote(charset), quote(t.collation))
	}
	results, err := s.query(ctx, "select concat_ws(',', "+strings.Join(weights, ", ")+")")
	if err != nil {
		return false, err
	}
	return hasDuplicates(strings.Split(results[0][0][0].String, ",")), nil
}
