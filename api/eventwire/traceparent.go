package eventwire

import "strings"

// Traceparent is the metadata key for the W3C traceparent of the trace that produced an event.
const Traceparent = "traceparent"

// AttributeTypes is the metadata key for a space-separated list of the CloudEvents attributes that were integers or
// booleans. It is needed because metadata values are strings.
const AttributeTypes = "attribute_types"

// TraceparentSize is the length of a traceparent: version-trace-span-flags, as in
// 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01.
const TraceparentSize = 55

// CheckTraceparent returns the normalized form of a traceparent, or "" if it is invalid, in which case the W3C standard
// says to ignore it. A later version is truncated to version 00.
func CheckTraceparent(s string) string {
	s = strings.TrimSpace(s)
	if len(s) < TraceparentSize || s[2] != '-' || s[35] != '-' || s[52] != '-' {
		return ""
	}
	version, trace, span, flags := s[:2], s[3:35], s[36:52], s[53:55]
	if !lowerHex(version) || !lowerHex(trace) || !lowerHex(span) || !lowerHex(flags) || zeros(trace) || zeros(span) || version == "ff" {
		return ""
	}
	if len(s) == TraceparentSize && version == "00" {
		return s
	}
	if version == "00" || len(s) > TraceparentSize && s[TraceparentSize] != '-' {
		return ""
	}
	return "00" + s[2:TraceparentSize]
}

func lowerHex(s string) bool {
	for i := range len(s) {
		if c := s[i]; (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return true
}

func zeros(s string) bool { return strings.Trim(s, "0") == "" }
