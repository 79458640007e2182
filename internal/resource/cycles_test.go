package resource

import (
	"strings"
	"testing"
)

func TestCycles(t *testing.T) {
	var c CycleDetector
	for _, s := range []struct{ name, from, to string }{
		{"one", "a", "b"}, {"two", "b", "c"}, {"three", "c", "d-1"}, {"back", "d-*", "a"},
		{"aside", "d-*", "e"}, {"self", "self-*", "self-all"}, {"twin", "f", "g"}, {"twin back", "g", "f"}, {"into", "a", "g"},
	} {
		c.Add(s.name, &Source{Topic: s.to, Events: &EventsSource{Topics: []string{"other", s.from}}})
	}
	c.Add("outside", &Source{Topic: "a", Postgres: &PostgresSource{}})
	for name, path := range map[string]string{
		"one": "from topic b to c to d-1 to a to b;", "back": "from topic a to b to c to d-1 to a;", "self": "from topic self-all to self-all;",
		"twin": "from topic g to f to g;", "aside": "", "into": "", "outside": "", "unknown": "",
	} {
		err := c.Check(name)
		if path == "" && err != nil || path != "" && (err == nil || !strings.Contains(err.Error(), path)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
