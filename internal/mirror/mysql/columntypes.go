package mysql

import (
	"context"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

// ColumnTypes maps the columns of a definition to types.
func (d *dialect) ColumnTypes(ctx context.Context, s *sink.Session, def *tabledef.Table) ([]string, error) {
	server := d.server.Load()
	types, err := server.ColumnTypes(def)
	for i := 0; i < len(types) && err == nil; i++ {
		var ambiguous bool
		t := mysqltable.ParseType(types[i])
		if ambiguous, err = hasEqualLabels(ctx, s, t); ambiguous {
			t.Collation = mysqltable.BinaryCollation[server.MariaDB]
			types[i] = t.String()
		}
	}
	return types, err
}

// hasEqualLabels reports whether two labels of an ENUM or SET are equal under its collation. Only a non-strict session
// can create such a type, and the server stores the first of those labels in place of the others.
func hasEqualLabels(ctx context.Context, s *sink.Session, t *mysqltable.SQLType) (bool, error) {
	if len(t.Labels) < 2 {
		return false, nil
	}
	charset, _, _ := strings.Cut(t.Collation, "_")
	weights := make([]string, len(t.Labels))
	for i, label := range t.Labels {
		weights[i] = fmt.Sprintf("hex(weight_string(convert(%s using %s) collate %s))", mysqltable.Text(label), mysqltable.Quote(charset), mysqltable.Quote(t.Collation))
	}
	results, err := s.Query(ctx, "select concat_ws(',', "+strings.Join(weights, ", ")+")")
	if err != nil {
		return false, err
	}
	return sink.HasDuplicates(strings.Split(results[0][0][0].String, ",")), nil
}
