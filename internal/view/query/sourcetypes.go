package query

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/view/typing"
)

// describeWithSource implements typing.Options.Table. It makes the statement depend on the source types of a captured view.
func (x *execution) describeWithSource(name string) ([]typing.TableColumn, error) {
	columns, err := x.describeTable(name)
	t := x.scope.Owner(name)
	if err != nil || t == nil {
		return columns, err
	}
	types, isCaptured := t.SourceTypes()
	if !isCaptured {
		return columns, nil
	}
	x.statement.sourceTypes = append(x.statement.sourceTypes, types)
	captured := types.Columns()
	for _, rowID := range []string{"rowid", "_rowid_"} {
		if captured[rowID].Hides != "" {
			columns = append(columns, typing.TableColumn{Name: rowID, Type: typing.Integer, Hidden: true, Indexed: true})
		}
	}
	for i := range columns {
		columns[i].Captured = captured[strings.ToLower(columns[i].Name)]
	}
	return columns, nil
}

// addDifferences records how the statement may differ from a source database.
func (s *statement) addDifferences(edited *typing.Statement) {
	for _, message := range edited.Differences {
		s.warn(notice.SourceType, message)
	}
	s.checks = edited.Checks
	s.selectsAnyVersionTime = edited.SelectsAnyVersionTime
}

// failedChecks returns the warnings about the values that the statement has compared with captured columns.
func (x *execution) failedChecks() (warnings []notice.Notice) {
	for i, message := range x.statement.checks {
		w := notice.Notice{Code: notice.SourceType, Text: message}
		if x.conn.FailedCheck(i) && !slices.Contains(x.statement.warnings, w) && !slices.Contains(warnings, w) {
			warnings = append(warnings, w)
		}
	}
	return warnings
}
