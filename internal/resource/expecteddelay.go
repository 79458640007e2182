package resource

import "encoding/json"

// ExpectsDelay reports whether an item is a subscription that sets expected_delay.
func ExpectsDelay(item Item) bool {
	if item.Kind != KindSubscription {
		return false
	}
	var spec struct {
		ExpectedDelay json.RawMessage `json:"expected_delay"`
	}
	err := json.Unmarshal(item.Spec, &spec)
	return err == nil && spec.ExpectedDelay != nil
}
