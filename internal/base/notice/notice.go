// Package notice defines the warnings in the responses to queries and erasures. A warning is a [Notice] until the
// response is encoded, when [Split] converts the list to the fields warnings and warning_codes.
package notice

import "fmt"

// Notice is a warning. Stored records and requests between nodes contain its JSON form.
type Notice struct {
	Code Code   `json:"code"`
	Text string `json:"text"`
}

// New returns a notice with a formatted text.
func New(code Code, format string, args ...any) Notice {
	return Notice{code, fmt.Sprintf(format, args...)}
}

// Split returns the text and the code of each notice, in order.
func Split(notices []Notice) (texts, codes []string) {
	for _, n := range notices {
		texts = append(texts, n.Text)
		codes = append(codes, string(n.Code))
	}
	return texts, codes
}

// Texts returns the message of each notice, without its code.
func Texts(notices []Notice) []string {
	texts, _ := Split(notices)
	return texts
}
