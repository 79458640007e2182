package eventcmd

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/gesta-db/gesta/client"
)

// queryItem is a value of --query or --fail-if-events-match, such as type=Enrolled,tag=course:go.
type queryItem struct {
	item client.QueryItem
	text string
}

var (
	// queryTerm matches the text up to the next comma that is not escaped.
	queryTerm = regexp.MustCompile(`(?s)^(?:\\.|[^,])*`)
	// joinedTerm matches the start of a term that follows a separator other than a comma.
	joinedTerm    = regexp.MustCompile(`(?i)[\s&;|+](?:type|tag)s?\s*=`)
	unescapeValue = strings.NewReplacer(`\,`, `,`, `\=`, `=`, `\\`, `\`)
)

// UnmarshalText parses a flag's value.
func (q *queryItem) UnmarshalText(text []byte) error {
	*q = queryItem{text: string(text)}
	if q.text == "*" {
		return nil
	}
	if q.text == "" {
		return errors.New("the query is empty; use type=TYPE,tag=TAG, or * for all events")
	}
	for rest, more := q.text, true; more; {
		term := queryTerm.FindString(rest)
		rest, more = strings.CutPrefix(rest[len(term):], ",")
		switch name, value, _ := strings.Cut(term, "="); {
		case joinedTerm.MatchString(value):
			return fmt.Errorf(`%q looks like several terms; separate them with commas, as in type=TYPE,tag=TAG, or write an equals sign within a value as \=`, term)
		case name == "type" && value != "":
			q.item.Types = append(q.item.Types, unescapeValue.Replace(value))
		case name == "tag" && value != "":
			q.item.Tags = append(q.item.Tags, unescapeValue.Replace(value))
		default:
			return fmt.Errorf(`%q is not type=TYPE or tag=TAG; separate the terms with commas, and write a comma within a value as \,`, term)
		}
	}
	return nil
}

// queryOf returns the query that matches any of the items.
func queryOf(items []queryItem) (q client.EventQuery) {
	for _, i := range items {
		q.Items = append(q.Items, i.item)
	}
	return q
}
