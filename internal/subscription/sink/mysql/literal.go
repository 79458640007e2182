package mysql

import (
	"context"
	"encoding/hex"
	"strings"
)

// appendText writes a text as a literal that means the same whether or not the server's mode gives backslashes a
// meaning.
func appendText(dst []byte, s string) []byte {
	if strings.ContainsAny(s, "\\\x00\x1a") {
		dst = hex.AppendEncode(append(dst, "_utf8mb4 x'"...), []byte(s))
		return append(dst, '\'')
	}
	dst = append(dst, '\'')
	for {
		before, after, quoted := strings.Cut(s, "'")
		dst = append(dst, before...)
		if !quoted {
			return append(dst, '\'')
		}
		dst, s = append(dst, "''"...), after
	}
}

func text(s string) string { return string(appendText(nil, s)) }

func appendBytes(dst []byte, b []byte) []byte {
	return append(hex.AppendEncode(append(dst, "x'"...), b), '\'')
}

func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// script is a list of statements, which go out in as few packets as they fit into.
type script struct {
	// most is how many bytes a packet has, if a single statement is not larger.
	most    int
	packets []string
	now     []byte
}

// add adds a whole statement.
func (s *script) add(statement string) {
	if len(s.now) > 0 && len(s.now)+len(statement) > s.most {
		s.flush()
	}
	if len(s.now) > 0 {
		s.now = append(s.now, "\n;\n"...) // the line's end ends a comment
	}
	s.now = append(s.now, statement...)
}

// send runs the packets that are ready.
func (s *script) send(ctx context.Context, to session) error {
	for _, packet := range s.packets {
		if err := to.run(ctx, packet); err != nil {
			return err
		}
	}
	s.packets = nil
	return nil
}

func (s *script) flush() {
	if len(s.now) > 0 {
		s.packets, s.now = append(s.packets, string(s.now)), s.now[:0]
	}
}
