package cloudevents

import "strconv"

// Metadata values are strings, but CloudEvents attributes can be integers and booleans. The types of standard
// extensions are known by name. For other attributes, a metadata entry lists those that were not strings.

// hasType reports whether attr is a standard integer or boolean extension and value has that type.
func hasType(attr, value string) bool {
	switch attr {
	case "sampledrate", "severitynumber":
		return isInteger(value)
	case "deprecated":
		return isBoolean(value)
	}
	return false
}

// isLiteral reports whether a value can be written without quotes.
func isLiteral(value string) bool { return isInteger(value) || isBoolean(value) }

func isBoolean(value string) bool { return value == "true" || value == "false" }

// isInteger reports whether a value is a 32-bit CloudEvents Integer in canonical form.
func isInteger(value string) bool {
	n, err := strconv.ParseInt(value, 10, 32)
	return err == nil && strconv.FormatInt(n, 10) == value
}
