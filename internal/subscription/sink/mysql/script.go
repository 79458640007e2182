package mysql

import "context"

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
