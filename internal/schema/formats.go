package schema

import (
	"errors"
	"net/netip"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"
)

// formats lists the values of the format keyword that are validated.
var formats = []string{
	"date", "date-time", "duration", "email", "hostname", "ipv4", "ipv6", "iri", "iri-reference", "json-pointer", "period",
	"regex", "relative-json-pointer", "semver", "time", "uri", "uri-reference", "uri-template", "uuid",
}

// formatOverrides replaces the library's checks that accept invalid strings or reject valid ones.
var formatOverrides = map[string]func(string) bool{
	"date-time":     validDateTime,
	"time":          validTime,
	"duration":      validDuration,
	"email":         validEmail,
	"hostname":      func(text string) bool { return validHostname(strings.TrimSuffix(text, ".")) },
	"ipv4":          validIPv4,
	"uri":           uriSyntax{absolute: true}.valid,
	"uri-reference": uriSyntax{}.valid,
	"iri":           uriSyntax{absolute: true, international: true}.valid,
	"iri-reference": uriSyntax{international: true}.valid,
	"uri-template":  validURITemplate,
}

var errFormat = errors.New("invalid format")

const (
	decimalDigits = "0123456789"
	hexDigits     = decimalDigits + "abcdefABCDEF"
	letters       = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	alphanumerics = letters + decimalDigits
)

// consistsOf reports whether all characters of text are in the given set.
func consistsOf(text, set string) bool { return strings.TrimLeft(text, set) == "" }

// validDateTime checks the date-time of RFC 3339.
func validDateTime(text string) bool {
	if len(text) < 11 || text[10] != 'T' && text[10] != 't' {
		return false
	}
	_, err := time.Parse(time.DateOnly, text[:10])
	return err == nil && validTime(text[11:])
}

// validTime checks the full-time of RFC 3339. A leap second must be at the end of a day in UTC.
func validTime(text string) bool {
	if len(text) < 9 || !matchesTemplate([]byte(text[5:8]), ":00") {
		return false
	}
	minute, ok := minuteOfDay(text[:5])
	second, zone := text[6:8], text[8:]
	if len(zone) > 1 && zone[0] == '.' && consistsOf(zone[1:2], decimalDigits) {
		zone = strings.TrimLeft(zone[1:], decimalDigits)
	}
	if zone == "Z" || zone == "z" {
		zone = "+00:00"
	}
	if !ok || zone == "" || zone[0] != '+' && zone[0] != '-' {
		return false
	}
	offset, ok := minuteOfDay(zone[1:])
	if zone[0] == '-' {
		offset = -offset
	}
	return ok && (second < "60" || second == "60" && (minute-offset+1)%(24*60) == 0)
}

// minuteOfDay parses hh:mm.
func minuteOfDay(text string) (int, bool) {
	b := []byte(text)
	if !matchesTemplate(b, "00:00") {
		return 0, false
	}
	return twoDigits(b)*60 + twoDigits(b[3:]), twoDigits(b) < 24 && twoDigits(b[3:]) < 60
}

// validDuration checks an ISO 8601 duration. Unlike the grammar in RFC 3339, it allows a minus sign and fractional
// seconds, because serializers write them for fields that their generated schemas declare as durations.
func validDuration(text string) bool {
	text, ok := strings.CutPrefix(strings.TrimPrefix(text, "-"), "P")
	date, clock, hasClock := strings.Cut(text, "T")
	if !ok || text == "" || hasClock && clock == "" {
		return false
	}
	return validUnits(text, "W") || validUnits(date, "YMD") && validUnits(clock, "HMS")
}

// validUnits reports whether text consists of numbers with units, in the order of the given units.
func validUnits(text, units string) bool {
	for text != "" {
		rest := strings.TrimLeft(text, decimalDigits)
		if rest == text || rest == "" {
			return false
		}
		if fraction := strings.TrimLeft(rest[1:], decimalDigits); (rest[0] == '.' || rest[0] == ',') && fraction == "S" && len(rest) > 2 {
			rest = fraction
		}
		var found bool
		if _, units, found = strings.Cut(units, rest[:1]); !found {
			return false
		}
		text = rest[1:]
	}
	return true
}

func validIPv4(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Is4()
}

func validIPv6(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Is6() && address.Zone() == ""
}

// validHostname checks a host name of RFC 1123.
func validHostname(text string) bool {
	for label := range strings.SplitSeq(text, ".") {
		if label == "" || len(label) > 63 || strings.Trim(label, "-") != label || !consistsOf(label, alphanumerics+"-") {
			return false
		}
	}
	return len(text) <= 253
}

// localPart matches the part of an email address before the @.
var localPart = regexp.MustCompile("^(?:[\\w!#$%&'*+/=?^`{|}~-]+(?:\\.[\\w!#$%&'*+/=?^`{|}~-]+)*" + `|"(?:[ !#-\[\]-~]|\\[ -~])*")$`)

// validEmail checks the Mailbox of RFC 5321.
func validEmail(text string) bool {
	at := strings.LastIndexByte(text, '@')
	if at < 0 || at > 64 || len(text) > 254 || !localPart.MatchString(text[:at]) {
		return false
	}
	if literal, ok := bracketed(text[at+1:]); ok {
		return validIPv4(literal) || len(literal) > 5 && strings.EqualFold(literal[:5], "IPv6:") && validIPv6(literal[5:])
	}
	return validHostname(text[at+1:])
}

// bracketed returns the inside of text, and whether text is enclosed in square brackets.
func bracketed(text string) (string, bool) {
	text, opened := strings.CutPrefix(text, "[")
	text, closed := strings.CutSuffix(text, "]")
	return text, opened && closed
}

// uriSyntax checks the URIs and references of RFC 3986, or the IRIs of RFC 3987 if international is set.
type uriSyntax struct{ absolute, international bool }

// uriCharacters are the unreserved characters and subcomponent delimiters.
const uriCharacters = alphanumerics + "-._~!$&'()*+,;="

func (u uriSyntax) valid(text string) bool {
	text, fragment, _ := strings.Cut(text, "#")
	text, query, _ := strings.Cut(text, "?")
	if scheme, rest, ok := strings.Cut(text, ":"); ok && !strings.Contains(scheme, "/") {
		if scheme == "" || !consistsOf(scheme[:1], letters) || !consistsOf(scheme, alphanumerics+"+-.") {
			return false
		}
		text = rest
	} else if u.absolute {
		return false
	}
	if rest, ok := strings.CutPrefix(text, "//"); ok {
		var authority string
		if authority, text, _ = strings.Cut(rest, "/"); !u.validAuthority(authority) {
			return false
		}
	}
	const allowed = uriCharacters + ":@/?"
	return u.encoded(text, allowed) && u.encoded(query, allowed) && u.encoded(fragment, allowed)
}

func (u uriSyntax) validAuthority(host string) bool {
	if user, rest, ok := strings.Cut(host, "@"); ok {
		if host = rest; !u.encoded(user, uriCharacters+":") {
			return false
		}
	}
	if withoutPort, ok := strings.CutSuffix(strings.TrimRight(host, decimalDigits), ":"); ok {
		host = withoutPort
	}
	literal, ok := bracketed(host)
	if !ok {
		return u.encoded(host, uriCharacters)
	}
	version, address, _ := strings.Cut(literal, ".")
	return validIPv6(literal) || len(version) > 1 && version[0]|0x20 == 'v' && consistsOf(version[1:], hexDigits) &&
		address != "" && consistsOf(address, uriCharacters+":")
}

// encoded reports whether text consists of allowed and percent-encoded characters.
func (u uriSyntax) encoded(text, allowed string) bool {
	for i, r := range text {
		switch {
		case r == '%':
			if len(text) < i+3 || !matchesTemplate([]byte(text[i+1:i+3]), "xx") {
				return false
			}
		case r < utf8.RuneSelf:
			if strings.IndexByte(allowed, byte(r)) < 0 {
				return false
			}
		case !u.international || r < 0xa0 || 0xfdd0 <= r && r <= 0xfdef || 0xfff0 <= r && r <= 0xffff || r&0xfffe == 0xfffe:
			return false
		}
	}
	return true
}

// validURITemplate checks a URI template of RFC 6570.
func validURITemplate(text string) bool {
	for {
		literal, rest, more := strings.Cut(text, "{")
		if valid := (uriSyntax{international: true}).encoded(literal, uriCharacters+":@/?#[]"); !valid || !more {
			return valid
		}
		expression, rest, closed := strings.Cut(rest, "}")
		if expression != "" && consistsOf(expression[:1], "+#./;?&=,!@|") {
			expression = expression[1:]
		}
		for variable := range strings.SplitSeq(expression, ",") {
			if !closed || !validTemplateVariable(variable) {
				return false
			}
		}
		text = rest
	}
}

// validTemplateVariable checks a variable name with its optional modifier.
func validTemplateVariable(text string) bool {
	name, length, hasLength := strings.Cut(text, ":")
	if !hasLength {
		name = strings.TrimSuffix(name, "*")
	} else if length == "" || len(length) > 4 || length[0] == '0' || !consistsOf(length, decimalDigits) {
		return false
	}
	for part := range strings.SplitSeq(name, ".") {
		if part == "" || !(uriSyntax{}).encoded(part, alphanumerics+"_") {
			return false
		}
	}
	return true
}
