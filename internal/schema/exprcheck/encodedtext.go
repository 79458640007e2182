package exprcheck

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/schema/declared"
)

// textEncoding describes a format that has no column type, and whose text does not compare as its values do.
type textEncoding struct {
	effect, remedy string
	isBinary       bool
}

var (
	durationText = textEncoding{effect: "would sort as text instead of by length", remedy: "store it as a number"}
	binaryText   = textEncoding{
		effect: "would never equal a binary parameter", remedy: "convert it with base64Decode()", isBinary: true,
	}
	otherBinaryText = textEncoding{effect: binaryText.effect, remedy: "store it as a string", isBinary: true}

	textEncodings = map[string]textEncoding{
		"duration": durationText, "period": durationText,
		"time": {effect: "would sort as text, which ignores a UTC offset", remedy: "store it with a date"},
		"byte": binaryText, "base64url": otherBinaryText, "hex": otherBinaryText,
	}
)

// encodedText returns the finding for a column that would hold such text without having asked for it.
func (s *site) encodedText() (f Finding, exists bool) {
	for _, e := range s.typedEvaluations() {
		for _, t := range e.result {
			class, format := t.typ.Class()
			encoding, isEncoded := textEncodings[format]
			// Only the queries of views take their parameters from an SDK.
			if !isEncoded || class != declared.String || encoding.isBinary && s.use.role != asViewColumn {
				continue
			}
			remedy := encoding.remedy + ", or set type: text to accept that"
			if s.use.role != asViewColumn {
				remedy = "set a type of the database"
			}
			cause := fmt.Sprintf("has no type, so %s %s", value{t}, encoding.effect)
			return Finding{Type: UntypedColumn, Topic: e.topic.name, Cause: cause, Remedy: remedy}, true
		}
	}
	return Finding{}, false
}

// isDurationText reports whether the value is a string that holds a duration.
func (v value) isDurationText() bool {
	_, format := v.typ().Class()
	return textEncodings[format] == durationText
}
