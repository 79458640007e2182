package resource

import "github.com/gesta-db/gesta/internal/base/lazy"

// sqlType matches a type name with optional numeric parameters, attributes and array brackets.
var sqlType = lazy.Regexp(`^[A-Za-z_][\w. ]*(\(\d+(, ?\d+)?\)[\w ]*)?(\[\])?$`)

func (t *Table) checkMirroredTables(at string, report reportFunc) {
	sources, copies := map[TableName]string{}, map[TableName]string{}
	for _, entry := range keys(t.Tables) {
		field, table := at+"tables."+entry, t.Tables[entry]
		source, target := ParseTableName(entry), ParseTableName(table.Name)
		switch {
		case source.Table == "" || IsPattern(entry):
			report(field, "is not a table name; expected schema.table, without wildcards")
		case sources[source] != "":
			report(field, "is the same table as %s; merge the two entries", sources[source])
		case table.Name == "" && len(table.Cast) == 0:
			report(field, "is empty; set name or cast")
		case table.Name != "" && target.Table == "":
			report(field+".name", "is %.80q; expected table or schema.table", table.Name)
		case table.Name != "" && copies[target] != "":
			report(field+".name", "is %.80q, which is also the name for %s; a mirror cannot merge tables", table.Name, copies[target])
		}
		sources[source], copies[target] = entry, entry
		for _, column := range keys(table.Cast) {
			if !sqlType().MatchString(table.Cast[column]) {
				report(field+".cast."+column, "is %.80q; expected a SQL type, such as text or numeric(12,2)", table.Cast[column])
			}
		}
	}
}

// IsMirror reports whether the subscription keeps copies of captured tables.
func (s *Subscription) IsMirror() bool {
	if s.To == nil {
		return false
	}
	rows := s.To.TableMapping()
	return rows != nil && rows.Mirror
}

// checkMirror rejects the settings under which a mirror would apply only a part of a source transaction.
func (s *Subscription) checkMirror(report reportFunc) {
	for _, filter := range []struct {
		field string
		set   bool
	}{{"types", len(s.Types) > 0}, {"tags", len(s.Tags) > 0}, {"key_prefix", s.KeyPrefix != ""}, {"where", s.Where != ""}} {
		if filter.set {
			report(filter.field, "cannot be combined with mirror, which applies every change; select tables with topic or topics instead")
		}
	}
	if s.WithState {
		report("with_state", "cannot be combined with mirror, because captured rows are not entities")
	}
	if s.Lanes > 1 {
		report("lanes", "is %d, but a mirror applies transactions in order, in one lane; remove lanes", s.Lanes)
	}
	if s.Order == OrderStrict {
		report("order", "cannot be strict for a mirror, which delivers whole transactions in log order; remove order")
	}
	if s.OnError != OnErrorWait && s.OnError != OnErrorStop {
		report("on_error", "cannot be %s for a mirror, because that would apply a part of a transaction; use wait or stop", s.OnError)
	}
}
