package view

import "slices"

// refusedZoneName matches the _error of a row whose time with a zone name did not fit its column in release 0.5.
const refusedZoneName = `*[0-9Z][[]*does not fit the type timestamp*`

// loadZoneNames sets progress.ZoneNames for a table of an earlier release, unless that may have refused a time with a
// zone name. Such a table is built again, so that it agrees with the tables that other nodes build.
func (t *table) loadZoneNames(f *file) error {
	p := &t.progress
	if p.ZoneNames {
		return nil
	}
	parsesTimes := slices.ContainsFunc(t.plan.expressions, func(x *expression) bool { return x.ParsesTimes() })
	if parsesTimes && (p.Errors > 0 || p.Unmatched > 0) {
		return nil
	}
	pattern := refusedZoneName
	if parsesTimes {
		pattern = "*" // the progress does not count the errors of past versions
	}
	rows := t.name()
	if t.history {
		rows = t.historyName(&t.def)
	}
	refused, err := f.integer(
		"select exists (select 1 from "+rows+" where _error is not null and _error glob ?)", pattern)
	p.ZoneNames = refused == 0
	return err
}

// needsRepair reports whether a table must be built again, because an earlier release may have computed wrong rows. The
// caller holds the read lock.
func (t *table) needsRepair(states States) bool {
	return !t.progress.ZoneNames || t.lacksInt64Text(states)
}
