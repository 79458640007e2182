package query

import "github.com/gesta-db/gesta/internal/view"

// checkStrict fails a strict query with the first of the warnings that reports a mistake in the statement. The
// others stay warnings, because one bad row or a lagging source must not fail every query.
func (x *execution) checkStrict(warnings []view.Warning) error {
	if !x.strict {
		return nil
	}
	for _, w := range warnings {
		if w.Code == view.WarnMismatchedComparison || w.Code == view.WarnNonNumericOperand {
			return errInvalid("%s", w.Message).With("reason", string(w.Code))
		}
	}
	return nil
}
