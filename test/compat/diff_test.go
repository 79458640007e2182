package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// firstDifference describes the first way in which the current value is incompatible with the recorded one, or returns
// "".
func firstDifference(at string, was, is any) string {
	if all := differences(at, was, is); len(all) > 0 {
		return all[0]
	}
	return ""
}

// differences describes every incompatibility. Members may be added but not removed. A recorded placeholder matches any
// value of its type.
func differences(at string, was, is any) (reason []string) {
	switch was := was.(type) {
	case map[string]any:
		object, ok := is.(map[string]any)
		if !ok {
			return []string{fmt.Sprintf("%s is %s, and was an object", at, jsonText(is))}
		}
		for _, name := range slices.Sorted(maps.Keys(was)) {
			if member, exists := object[name]; exists {
				reason = append(reason, differences(at+"."+name, was[name], member)...)
			} else {
				reason = append(reason, fmt.Sprintf("%s.%s is missing, and was %s", at, name, jsonText(was[name])))
			}
		}
		return reason
	case []any:
		list, ok := is.([]any)
		if !ok || len(list) != len(was) {
			return []string{fmt.Sprintf("%s is %s, and was %s", at, jsonText(is), jsonText(was))}
		}
		for i := range was {
			reason = append(reason, differences(fmt.Sprintf("%s[%d]", at, i), was[i], list[i])...)
		}
		return reason
	}
	if was != is && was != placeholderFor(is) {
		return []string{fmt.Sprintf("%s is %s, and was %s", at, jsonText(is), jsonText(was))}
	}
	return nil
}

// placeholderFor returns the placeholder for the JSON type of v.
func placeholderFor(v any) any {
	switch v.(type) {
	case nil:
		return nil
	case string:
		return stringPlaceholder
	case []any:
		return stringPlaceholder + "list"
	case map[string]any:
		return stringPlaceholder + "object"
	case bool:
		return stringPlaceholder + "bool"
	}
	return stringPlaceholder + "number"
}

// stringPlaceholder replaces a string that differs between runs.
const stringPlaceholder = "…"

func jsonText(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(text)
}
