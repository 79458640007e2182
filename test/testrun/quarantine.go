package main

import (
	"fmt"
	"strings"
)

// testID names a top-level test. The package is relative to the module's root.
type testID struct{ pkg, name string }

// parseQuarantine parses lines of the form "PACKAGE TEST SYMPTOM..." and returns each test's symptom.
func parseQuarantine(text string) (map[testID]string, error) {
	symptoms := map[testID]string{}
	for i, line := range strings.Split(text, "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if len(fields) < 3 || strings.Contains(fields[1], "/") {
			return nil, fmt.Errorf("line %d: expected a package, a top-level test and a symptom", i+1)
		}
		symptoms[testID{fields[0], fields[1]}] = strings.Join(fields[2:], " ")
	}
	return symptoms, nil
}
