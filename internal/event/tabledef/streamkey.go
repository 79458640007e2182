package tabledef

import "strings"

var (
	keyEscapes   = strings.NewReplacer("%", "%25", "/", "%2F")
	keyUnescapes = strings.NewReplacer("%2F", "/", "%25", "%")
)

// EscapeKey escapes one component of a slash-separated key.
func EscapeKey(part string) string { return keyEscapes.Replace(part) }

// JoinKey returns a row's stream key, given the values of its key columns in table order. It may modify values.
func JoinKey(prefix string, values []string) string {
	switch len(values) {
	case 0:
		return strings.TrimSuffix(prefix, "/") // a table without a key is a single stream
	case 1:
		return prefix + values[0]
	}
	for i := range values {
		values[i] = EscapeKey(values[i])
	}
	return prefix + strings.Join(values, "/")
}

// SplitKey reverses JoinKey. It returns nil unless the key has the prefix and the given number of columns.
func SplitKey(prefix, key string, columns int) []string {
	rest, ok := strings.CutPrefix(key, prefix)
	if !ok {
		return nil
	}
	if columns == 1 {
		return []string{rest}
	}
	values := strings.Split(rest, "/")
	if len(values) != columns {
		return nil
	}
	for i := range values {
		values[i] = keyUnescapes.Replace(values[i])
	}
	return values
}
