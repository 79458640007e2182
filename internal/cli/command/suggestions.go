package command

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
)

// suggestions returns up to three likely corrections for name, best first. A candidate matches if name has at least 3
// bytes and is a prefix of it, or if its edit distance is at most a third of name's length (at least 1 and at most 3).
func suggestions(name string, names []string) []string {
	type candidate struct {
		name     string
		distance int
	}
	var found []candidate
	allowed := min(max(len(name)/3, 1), 3)
	for _, n := range names {
		d := suggest.Distance(name, n)
		if d <= allowed || len(name) >= 3 && len(n) > len(name) && n[:len(name)] == name {
			found = append(found, candidate{n, d})
		}
	}
	slices.SortStableFunc(found, func(a, b candidate) int { return a.distance - b.distance })
	var candidates []string
	for _, c := range found[:min(len(found), 3)] {
		candidates = append(candidates, c.name)
	}
	return candidates
}

// TopicHint adds similar topic names to a not-found error for a topic.
func (a *App) TopicHint(server *client.Client, topic string, err error) error {
	if client.CodeOf(err) != client.CodeNotFound {
		return err
	}
	var names []string
	for t, failed := range server.Topics(a.Ctx, "") {
		if failed != nil || len(names) == maxSuggestionCandidates {
			break
		}
		if t.Name == topic {
			return err // the topic exists, so the error is about something else
		}
		names = append(names, t.Name)
	}
	if candidates := suggestions(topic, names); len(candidates) > 0 {
		return WithHint(err, "did you mean "+strings.Join(candidates, " or ")+"?")
	}
	return WithHint(err, `run "gesta topics list" to list topics`)
}

// maxSuggestionCandidates limits how many topic names are searched for a suggestion.
const maxSuggestionCandidates = 10_000
