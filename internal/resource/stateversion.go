package resource

// checkStateVersion rejects a state version in a view or subscription that reads no states.
func checkStateVersion(report reportFunc, version *uint32, withState bool) {
	if version != nil && !withState {
		report("state_version", "requires with_state: true; add that, or remove state_version")
	}
}
