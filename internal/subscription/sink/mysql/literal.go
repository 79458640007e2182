package mysql

import (
	"context"
	"encoding/hex"
	"strings"
)

// appendText appends a string literal that has the same meaning with and without NO_BACKSLASH_ESCAPES.
func appendText(dst []byte, s string) []byte {
	if strings.ContainsAny(s, "\\\x00\x1a") {
		dst = hex.AppendEncode(append(dst, "_utf8mb4 x'"...), []byte(s))
		return append(dst, '\'')
	}
	dst = append(append(dst, '\''), strings.ReplaceAll(s, "'", "''")...)
	return append(dst, '\'')
}

// Text returns a string literal, as appendText writes it.
func Text(s string) string { return string(appendText(nil, s)) }

// AppendString appends a string literal for a session in which backslashes are escape characters.
func AppendString(dst, s []byte) []byte {
	dst, from := append(dst, '\''), 0
	for i, c := range s {
		if c == '\'' || c == '\\' {
			dst, from = append(append(dst, s[from:i]...), c), i // doubles the character
		}
	}
	return append(append(dst, s[from:]...), '\'')
}

func appendBytes(dst []byte, b []byte) []byte {
	return append(hex.AppendEncode(append(dst, "x'"...), b), '\'')
}

// Quote returns a quoted identifier.
func Quote(name string) string { return syntax.Quote(name) }

// Script collects statements into as few packets as possible.
type Script struct {
	// Limit is the maximum packet size in bytes, unless a single statement is larger.
	Limit   int
	packets []string
	current []byte
}

// Add appends a complete statement.
func (s *Script) Add(statement string) {
	if len(s.current) > 0 && len(s.current)+len(statement) > s.Limit {
		s.Flush()
	}
	if len(s.current) > 0 {
		s.current = append(s.current, "\n;\n"...) // the newline terminates a trailing comment
	}
	s.current = append(s.current, statement...)
}

// Send executes the completed packets.
func (s *Script) Send(ctx context.Context, to *Session) error {
	for _, packet := range s.packets {
		if err := to.Run(ctx, packet); err != nil {
			return err
		}
	}
	s.packets = nil
	return nil
}

// Flush completes the current packet.
func (s *Script) Flush() {
	if len(s.current) > 0 {
		s.packets, s.current = append(s.packets, string(s.current)), s.current[:0]
	}
}
