package webhook

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// A name that resembles a known member may be the application's own, such as "rejected": false. This file decides whether
// ignoring it could change the outcome.

// knownMembers has the known members of an object that are not null, by their documented names.
type knownMembers map[string]json.RawMessage

// verdicts lists the members that refuse a command, in the order of precedence of toDecision.
var verdicts = []string{"failure", "reject", "retry"}

// alternatives maps a member to the one that an object has instead of it.
var alternatives = map[string]string{"data": "data_base64", "data_base64": "data", "decisions": "state"}

// dispensable lists the members whose absence never goes unnoticed. The server computes revisions itself, and it either
// asks for a missing state again or fails the command.
var dispensable = []string{"revision", "state", "earlier_states"}

// overrides reports whether the object is a decision whose verdict leaves a member unused.
func (k knownMembers) overrides(member string) bool {
	for _, verdict := range verdicts {
		if k[verdict] != nil && string(k[verdict]) != `""` {
			return member != verdict
		}
	}
	return false
}

// lacks reports whether a member is absent, and would matter if it were present.
func (k knownMembers) lacks(member string) bool {
	isPresent := k[member] != nil || k[alternatives[member]] != nil
	return !isPresent && !k.overrides(member) && !slices.Contains(dispensable, member)
}

// hasOwnMeaning reports whether a common word has a value that shows it not to be the member that it resembles, as in
// "action": "deposit" or "version": "1.4.2".
func hasOwnMeaning(name string, value json.RawMessage) bool {
	switch simplify(name) {
	case "action", "meta":
		return value[0] != '{' && value[0] != '['
	case "version":
		_, err := strconv.ParseFloat(strings.Trim(string(value), `"`), 64)
		return err != nil
	}
	return false
}

// isDefault reports whether a value of a member of s means the same as omitting the member.
func (s shape) isDefault(member string, value json.RawMessage) bool {
	if member == "data" { // 0, false and {} are data too
		return string(value) == "null"
	}
	switch value[0] {
	case 'n', 'f':
		return true
	case '"':
		var text string
		err := json.Unmarshal(value, &text)
		return err == nil && (text == "" || (member == "content_type" && text == typeJSON))
	case '[':
		return isEmpty(value)
	case '{':
		return member != "retry" && s[member].hasOnlyDefaults(value) // a retry needs no members
	}
	number, err := strconv.ParseFloat(string(value), 64)
	return err == nil && number == 0
}

// hasOnlyDefaults reports whether an object is empty, or the encoding of a struct that was left unset.
func (s shape) hasOnlyDefaults(object json.RawMessage) bool {
	if s == nil {
		return isEmpty(object)
	}
	var members map[string]json.RawMessage
	err := json.Unmarshal(object, &members)
	for name, value := range members {
		if !s.isDefault(strings.ToLower(name), value) {
			return false
		}
	}
	return err == nil
}

// isEmpty reports whether an array or object has no elements.
func isEmpty(value json.RawMessage) bool { return len(bytes.TrimSpace(value[1:])) == 1 }
