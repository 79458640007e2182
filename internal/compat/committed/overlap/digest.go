package overlap

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Digest identifies the content of a change. It is zero for a deletion.
type Digest [16]byte

// Sum returns the digest of a text.
func Sum(text string) Digest {
	sum := sha256.Sum256([]byte(text))
	return Digest(sum[:])
}

// Row is the data of a captured entity.
type Row map[string]any

// ParseRow decodes data. Anything but a JSON object has no fields.
func ParseRow(data []byte) (row Row) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if decoder.Decode(&row) != nil {
		return nil
	}
	normalize(map[string]any(row))
	return row
}

// Fields returns the sorted names of the row's fields that a mapping also has.
func (r Row) Fields(mapping map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r)), func(name string) bool { return mapping[name] == "" })
}

// Digest returns the digest of some fields. It ignores the order of members, and the notation of strings and numbers.
func (r Row) Digest(fields []string) Digest {
	values := make([]any, len(fields))
	for i, name := range fields {
		values[i] = r[name]
	}
	text, _ := json.Marshal(values) // the values were decoded from JSON
	return Sum(string(text))
}

// normalize rewrites the numbers in a value without exponents and trailing zeros.
func normalize(value any) any {
	switch value := value.(type) {
	case map[string]any:
		for name, member := range value {
			value[name] = normalize(member)
		}
	case []any:
		for i, element := range value {
			value[i] = normalize(element)
		}
	case json.Number:
		return normalizeNumber(value)
	}
	return value
}

func normalizeNumber(n json.Number) json.Number {
	switch text := string(n); {
	case strings.ContainsAny(text, "eE"):
		if f, err := n.Float64(); err == nil {
			return json.Number(strconv.FormatFloat(f, 'f', -1, 64))
		}
	case strings.Contains(text, "."):
		return json.Number(strings.TrimSuffix(strings.TrimRight(text, "0"), "."))
	}
	return n
}
