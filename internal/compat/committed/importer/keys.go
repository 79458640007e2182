package importer

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/compat/committed/overlap"
	"github.com/gesta-db/gesta/internal/resource"
)

// keyConverter rewrites the binary parts of captured keys in base64, as Gesta's ingestable will. Committed has them in
// hex for PostgreSQL, and as raw bytes for MySQL.
type keyConverter struct {
	dialect document.Dialect
	rows    resource.CommittedRows
	// binary records for each part whether it is binary, once an entity has shown that.
	binary map[int]bool
}

func (k *keyConverter) convert(e *committed.ImportedEntity) {
	parts := k.split(e.Key)
	if len(parts) != len(k.rows.Key) {
		return
	}
	converted := slices.Clone(parts)
	for i, part := range parts {
		encoded, ok := k.encode(part)
		if ok && k.isBinary(i, part, encoded, e.Data) {
			converted[i] = encoded
		}
	}
	if slices.Equal(parts, converted) {
		return
	}
	key := converted[0]
	if len(parts) > 1 {
		array, _ := json.Marshal(converted) // cannot fail for strings
		key = string(array)
	}
	if k.dialect == document.Postgres {
		e.Base64Key = &key
	} else {
		e.Key = key
	}
}

// split returns the parts of a key, or nil if it is malformed.
func (k *keyConverter) split(key string) (parts []string) {
	if len(k.rows.Key) == 1 {
		return []string{key}
	}
	list, isEncoded := strings.CutPrefix(key, "b64:")
	if !isEncoded {
		if json.Unmarshal([]byte(key), &parts) != nil {
			return nil
		}
		return parts
	}
	for part := range strings.SplitSeq(toRawBase64.Replace(list), ".") {
		raw, err := base64.RawStdEncoding.DecodeString(part)
		if err != nil {
			return nil
		}
		parts = append(parts, string(raw))
	}
	return parts
}

var toRawBase64 = strings.NewReplacer("-", "+", "_", "/", "=", "")

// encode returns a part in base64, or false if it cannot be binary.
func (k *keyConverter) encode(part string) (string, bool) {
	if k.dialect != document.Postgres {
		return base64.StdEncoding.EncodeToString([]byte(part)), part != ""
	}
	digits, isHex := strings.CutPrefix(part, `\x`)
	raw, err := hex.DecodeString(digits)
	return base64.StdEncoding.EncodeToString(raw), isHex && err == nil
}

// isBinary reports whether the ith part is binary. If it is, its column has the encoded value in the data.
func (k *keyConverter) isBinary(i int, part, encoded string, data []byte) bool {
	if binary, known := k.binary[i]; known {
		return binary
	}
	for name, value := range overlap.ParseRow(data) {
		column, isMapped := k.rows.Fields[name]
		if !isMapped {
			column = name
		}
		if strings.EqualFold(column, k.rows.Key[i]) {
			k.binary[i] = value == encoded
			return k.binary[i]
		}
	}
	if !utf8.ValidString(part) {
		k.binary[i] = true
	}
	return k.binary[i] || k.dialect == document.Postgres
}
