package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// firstDifference describes the first way in which the current value is incompatible with the recorded one, or returns
// "".
func differs(at string, was, is any) string {
	if all := allDiffer(at, was, is); len(all) > 0 {
		return all[0]
	}
	return ""
}

// differences describes every incompatibility. Members may be added but not removed. A recorded placeholder matches any
// value of its type.
func allDiffer(at string, was, is any) (why []string) {
	switch was := was.(type) {
	case map[string]any:
		object, ok := is.(map[string]any)
		if !ok {
			return []string{fmt.Sprintf("%s is %s, and was an object", at, shown(is))}
		}
		for _, name := range slices.Sorted(maps.Keys(was)) {
			if member, there := object[name]; there {
				why = append(why, allDiffer(at+"."+name, was[name], member)...)
			} else {
				why = append(why, fmt.Sprintf("%s.%s is missing, and was %s", at, name, shown(was[name])))
			}
		}
		return why
	case []any:
		list, ok := is.([]any)
		if !ok || len(list) != len(was) {
			return []string{fmt.Sprintf("%s is %s, and was %s", at, shown(is), shown(was))}
		}
		for i := range was {
			why = append(why, allDiffer(fmt.Sprintf("%s[%d]", at, i), was[i], list[i])...)
		}
		return why
	}
	if was != is && was != unsettledOf(is) {
		return []string{fmt.Sprintf("%s is %s, and was %s", at, shown(is), shown(was))}
	}
	return nil
}

// placeholderFor returns the placeholder for the JSON type of v.
func unsettledOf(v any) any {
	switch v.(type) {
	case nil:
		return nil
	case string:
		return unsettled
	case []any:
		return unsettled + "list"
	case map[string]any:
		return unsettled + "object"
	case bool:
		return unsettled + "bool"
	}
	return unsettled + "number"
}

// stringPlaceholder replaces a string that differs between runs.
const unsettled = "…"

func shown(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(text)
}
