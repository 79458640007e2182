package resource

import "encoding/json"

// checkStateVersion rejects a state version in a view or subscription that reads no states.
func checkStateVersion(report reportFunc, version *uint32, withState bool) {
	if version != nil && !withState {
		report("state_version", "requires with_state: true; add that, or remove state_version")
	}
}

// PinsStateVersion reports whether an item is a view or subscription that sets state_version.
func PinsStateVersion(item Item) bool {
	if item.Kind != KindView && item.Kind != KindSubscription {
		return false
	}
	var spec struct {
		StateVersion *uint32 `json:"state_version"`
	}
	err := json.Unmarshal(item.Spec, &spec)
	return err == nil && spec.StateVersion != nil
}
