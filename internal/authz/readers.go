package authz

import (
	"maps"
	"slices"
)

// ReadersOf returns the subjects that may read a topic but not all of the topics that its events are derived from. It
// visits each rule once per topic.
func ReadersOf(rules []Rule, topic string, from []string) []string {
	remaining := readers(rules, topic) // those that may read all inputs so far
	var all []string
	for _, input := range from {
		if len(remaining) == 0 {
			break
		}
		allowed := readers(rules, input)
		maps.DeleteFunc(remaining, func(subject string, _ bool) bool {
			if !allowed[subject] {
				all = append(all, subject)
			}
			return !allowed[subject]
		})
	}
	slices.Sort(all)
	return all
}

// readers returns the subjects that a rule allows to read a topic.
func readers(rules []Rule, topic string) map[string]bool {
	subjects, target := map[string]bool{}, []byte(topic)
	for i := range rules {
		if rules[i].allows(Read, target, nil) {
			for _, subject := range rules[i].Subjects {
				subjects[subject] = true
			}
		}
	}
	return subjects
}
