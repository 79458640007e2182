package resource

// checkCaptured rejects the fields that would make a captured view differ from its table.
func (v *View) checkCaptured(report reportFunc) {
	if !v.Captured {
		return
	}
	const removeOne = "remove one of the two"
	reportConflicts(report, "captured", []conflict{
		{"types", len(v.Types) > 0, "select rows with where"},
		{"delete", v.Delete != "", "deleted rows leave the view anyway, and where selects the others"},
		{"rules", len(v.Rules) > 0, removeOne},
		{"split", v.Split != "", removeOne},
		{"per_event", v.PerEvent, removeOne},
		{"with_state", v.WithState, removeOne},
	})
}
