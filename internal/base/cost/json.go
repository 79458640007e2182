package cost

import "github.com/gesta-db/gesta/api/jsonscan"

// Estimated memory of the parts of a decoded JSON document, as Go maps and slices or as structs.
const (
	objectBytes  = 256
	memberBytes  = 64
	elementBytes = 128
)

// CheckJSON returns a too_large error if decoding doc would take more than limit bytes of memory. The values of members
// named raw are not counted, because the caller keeps them as json.RawMessage; an empty name counts everything.
func CheckJSON(doc []byte, limit int, raw string) error {
	if len(doc) <= limit/(objectBytes+elementBytes) {
		return nil
	}
	var (
		inArray []bool // one entry per open container
		name    []byte // the most recent string
		size    int
	)
	for i := 0; i < len(doc) && size <= limit; i++ {
		switch doc[i] {
		case '"':
			end := jsonscan.ClosingQuote(doc, i)
			name, i = doc[i+1:end], end
		case '{':
			inArray, size = append(inArray, false), size+objectBytes
		case '[':
			inArray, size = append(inArray, true), size+elementBytes
		case '}', ']':
			inArray = inArray[:max(len(inArray)-1, 0)]
		case ',':
			if len(inArray) > 0 && inArray[len(inArray)-1] {
				size += elementBytes
			}
		case ':':
			size += memberBytes
			if raw != "" && string(name) == raw {
				i = memberEnd(doc, i+1) - 1
			}
		}
	}
	if size > limit {
		return tooManyElements(limit)
	}
	return nil
}

// memberEnd returns the index of the comma or bracket that ends the member whose value follows i, or len(doc).
func memberEnd(doc []byte, i int) int {
	for i < len(doc) && doc[i] != ',' && doc[i] != '}' && doc[i] != ']' {
		i = max(jsonscan.ValueEnd(doc, i), i+1)
	}
	return i
}
