package query

import "github.com/gesta-db/gesta/internal/base/notice"

// checkStrict fails a strict query with the first of the warnings that reports a mistake in the statement. The
// others stay warnings, because one bad row or a lagging source must not fail every query.
func (x *execution) checkStrict(warnings []notice.Notice) error {
	if !x.strict {
		return nil
	}
	for _, w := range warnings {
		if w.Code == notice.MismatchedComparison || w.Code == notice.NonNumericOperand {
			return errInvalid("%s", w.Text).With("reason", string(w.Code))
		}
	}
	return nil
}
