package sqlite

import (
	"strconv"
	"strings"
)

// MemberKinds is a set of the kinds of values in a JSON document.
type MemberKinds int

// The kinds of members.
const (
	JSONBoolean MemberKinds = 1 << iota
	JSONInteger
	// JSONReal is a number that SQLite does not return as an integer.
	JSONReal
	JSONString
	// JSONContainer is an array or an object.
	JSONContainer
	JSONNull

	JSONNumber = JSONInteger | JSONReal
)

// kindOfMember returns the kind of valid JSON text.
func kindOfMember(text string) MemberKinds {
	switch {
	case text == "null":
		return JSONNull
	case text == "true", text == "false":
		return JSONBoolean
	case strings.HasPrefix(text, `"`):
		return JSONString
	case strings.HasPrefix(text, "["), strings.HasPrefix(text, "{"):
		return JSONContainer
	}
	if _, err := strconv.ParseInt(text, 10, 64); err != nil {
		return JSONReal
	}
	return JSONInteger
}

// checkMemberJSON takes the JSON text of a member, the MemberKinds that fail a check, and that check's number. It returns
// the text. If there are no such kinds, the check fails for a mixture of members that SQLite compares unlike their text.
func checkMemberJSON(r Result, args arguments) {
	r.value(args.at(0))
	text := borrow(args.at(0).Bytes())
	misread := MemberKinds(args.at(1).Int())
	check := uint64(1) << uint(args.at(2).Int())
	switch {
	case misread == 0:
		r.c.members.add(text, check)
		r.c.failedChecks |= r.c.members.mixed()
	case kindOfMember(text)&misread != 0:
		r.c.failedChecks |= check
	}
}

// checkJSONPath returns its argument. Like json_extract, it refuses the abbreviated paths that -> accepts.
func checkJSONPath(r Result, args arguments) {
	path := string(args.at(0).Bytes())
	if !strings.HasPrefix(path, "$") {
		r.fail("bad JSON path: %.60q; start it with $", path)
		return
	}
	r.Text(path)
}

// memberChecks has, for each kind of JSON member, a bit for each check that has seen one.
type memberChecks struct {
	integers, quoted           uint64 // such as 5 and "5"
	trues, ones, falses, zeros uint64
}

// add records the JSON text of a member. check has one bit.
func (seen *memberChecks) add(text string, check uint64) {
	switch text {
	case "true":
		seen.trues |= check
	case "1":
		seen.ones |= check
	case "false":
		seen.falses |= check
	case "0":
		seen.zeros |= check
	}
	switch kindOfMember(text) {
	case JSONBoolean, JSONInteger:
		seen.integers |= check
	case JSONString:
		if quotedInteger.MatchString(strings.Trim(text, `"`)) {
			seen.quoted |= check
		}
	}
}

// mixed returns the checks that have seen members which SQLite compares unlike their text.
func (seen *memberChecks) mixed() uint64 {
	return (seen.integers & seen.quoted) | (seen.trues & seen.ones) | (seen.falses & seen.zeros)
}

// checkMember implements MemberForm. check has one bit.
func (c *Conn) checkMember(v Value, check uint64) {
	switch v.Kind() {
	case Integer:
		c.members.integers |= check
	case Text:
		if quotedInteger.Match(v.Bytes()) {
			c.members.quoted |= check
		}
	default: // 1.5 may have been 1.50
		c.failedChecks |= check
	}
	c.failedChecks |= c.members.mixed()
}
