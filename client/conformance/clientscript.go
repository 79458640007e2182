package conformance

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

//go:embed clientscripts/*.txt
var clientScripts embed.FS

// ClientScript is a sequence of calls for a driver, and of the servers' responses to the client's requests.
type ClientScript struct {
	Name  string
	steps []clientStep
}

// clientStep is one line of a client script.
type clientStep struct {
	line    int
	keyword string
	words   []string
	object  map[string]any // the JSON object at the end of the line; never nil
}

// serverNames are the names and node IDs of the scripted servers.
var serverNames = []string{"a", "b", "c"}

// wordKind validates one argument of a step.
type wordKind func(word string) error

func anyWord(string) error { return nil }

func serverWord(word string) error {
	if !slices.Contains(serverNames, word) {
		return fmt.Errorf("unknown server %.20q; use a, b or c", word)
	}
	return nil
}

func memberWord(word string) error {
	name, at, aliased := strings.Cut(word, "@")
	if err := serverWord(name); err != nil || !aliased {
		return err
	}
	return serverWord(at)
}

func methodWord(word string) error {
	if scriptedMethods[word] == "" {
		return fmt.Errorf("unknown method %.20q", word)
	}
	return nil
}

func durationWord(word string) error {
	_, err := time.ParseDuration(word)
	return err
}

func numberWord(word string) error {
	_, err := strconv.ParseUint(word, 10, 16)
	return err
}

func statusWord(word string) error {
	_, err := parseStatus(word)
	return err
}

// stepSyntax describes the arguments of a keyword, and names the method that performs the step.
type stepSyntax struct {
	words    []wordKind
	optional int  // the number of trailing words that may be omitted
	object   bool // a JSON object may follow
	do       func(*clientRun, clientStep) error
}

// clientKeywords defines the steps of a client script. The package documentation describes them.
var clientKeywords = map[string]stepSyntax{
	"connect":     {object: true, do: (*clientRun).connect},
	"requires":    {words: []wordKind{anyWord}, do: (*clientRun).requires},
	"older":       {words: []wordKind{serverWord}, do: (*clientRun).older},
	"call":        {object: true, do: (*clientRun).call},
	"release":     {do: (*clientRun).release},
	"cancel":      {do: (*clientRun).cancel},
	"item":        {object: true, do: (*clientRun).output},
	"result":      {object: true, do: (*clientRun).output},
	"error":       {object: true, do: (*clientRun).output},
	"expect":      {words: []wordKind{serverWord, methodWord}, object: true, do: (*clientRun).expect},
	"repeat":      {words: []wordKind{serverWord}, do: (*clientRun).repeat},
	"reply":       {object: true, do: (*clientRun).respond},
	"fail":        {words: []wordKind{anyWord}, object: true, do: (*clientRun).respond},
	"status":      {words: []wordKind{statusWord}, do: (*clientRun).respond},
	"finish":      {do: (*clientRun).respond},
	"cut":         {do: (*clientRun).respond},
	"reset":       {words: []wordKind{resetWord}, do: (*clientRun).reset},
	"refuse":      {words: []wordKind{serverWord, httpStatusWord}, do: (*clientRun).refuse},
	"hang":        {do: (*clientRun).respond},
	"always":      {words: []wordKind{numberWord}, do: (*clientRun).respondAlways},
	"eventually":  {words: []wordKind{serverWord, methodWord}, object: true, do: (*clientRun).eventually},
	"steadily":    {words: []wordKind{serverWord, methodWord, durationWord}, object: true, do: (*clientRun).steadily},
	"quiet":       {words: []wordKind{durationWord}, do: (*clientRun).quiet},
	"flood":       {object: true, do: (*clientRun).flood},
	"canceled":    {do: (*clientRun).canceled},
	"members":     {words: []wordKind{memberWord, memberWord, memberWord}, optional: 2, do: (*clientRun).members},
	"down":        {words: []wordKind{serverWord}, do: (*clientRun).network},
	"up":          {words: []wordKind{serverWord}, do: (*clientRun).network},
	"drop":        {words: []wordKind{serverWord}, do: (*clientRun).network},
	"freeze":      {words: []wordKind{serverWord}, do: (*clientRun).network},
	"token":       {words: []wordKind{anyWord}, do: (*clientRun).token},
	"certificate": {words: []wordKind{anyWord}, do: (*clientRun).certificate},
}

// ClientScripts returns the built-in client scripts, in the recommended reading order.
func ClientScripts() ([]ClientScript, error) {
	return parseAll(clientScripts, "clientscripts/*.txt", ParseClient)
}

// ParseClient parses a client script. Errors include the line number.
func ParseClient(name, text string) (ClientScript, error) {
	s := ClientScript{Name: name}
	for number, line := range scriptLines(text) {
		st, err := parseClientStep(line)
		if err != nil {
			return s, fmt.Errorf("%s:%d: %w", name, number, err)
		}
		st.line = number
		s.steps = append(s.steps, st)
	}
	if len(s.steps) == 0 {
		return s, fmt.Errorf("%s: the script has no steps", name)
	}
	return s, nil
}

func parseClientStep(line string) (clientStep, error) {
	st := clientStep{object: map[string]any{}}
	head, object, hasObject := strings.Cut(line, "{")
	words := strings.Fields(head)
	if len(words) == 0 {
		return st, errors.New("the line does not start with a keyword")
	}
	st.keyword, st.words = words[0], words[1:]
	syntax, ok := clientKeywords[st.keyword]
	switch n := len(syntax.words); {
	case !ok:
		return st, fmt.Errorf("unknown script keyword %.20q", st.keyword)
	case len(st.words) > n || len(st.words) < n-syntax.optional:
		return st, fmt.Errorf("%s has %d arguments, want %d", st.keyword, len(st.words), n)
	case hasObject && !syntax.object:
		return st, fmt.Errorf("%s takes no JSON object", st.keyword)
	}
	for i, word := range st.words {
		if err := syntax.words[i](word); err != nil {
			return st, err
		}
	}
	if !hasObject {
		return st, nil
	}
	return st, json.Unmarshal([]byte("{"+object), &st.object)
}
