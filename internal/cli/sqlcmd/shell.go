package sqlcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/term"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// readStatements runs a shell if standard input is a terminal. Otherwise, it runs the input until the first error.
func (s *session) readStatements() error {
	if file, ok := s.In.(*os.File); ok && term.IsTerminal(int(file.Fd())) && s.OutTerminal {
		return s.shell(file)
	}
	in := decodeScript(s.In)
	ran := false
	err := forEachStatement(func(bool) (string, error) {
		line, err := in.ReadString('\n')
		if line != "" && errors.Is(err, io.EOF) {
			err = nil
		}
		return strings.TrimSuffix(line, "\n"), err
	}, func(sql string) error {
		ran = true
		return s.run(s.Ctx, sql)
	})
	if err == nil && !ran {
		return errs.New(errs.Invalid, "standard input has no statement; pass one as an argument, for example gesta sql .tables")
	}
	return err
}

// decodeScript removes a byte order mark, and converts UTF-16 to UTF-8. It does not replace invalid UTF-8, so that a
// statement in another encoding is rejected.
func decodeScript(r io.Reader) *bufio.Reader {
	return bufio.NewReader(transform.NewReader(r, unicode.BOMOverride(transform.Nop)))
}

// errDiscarded is returned instead of a line if the user has discarded the current statement.
var errDiscarded = errors.New("statement discarded")

// forEachStatement reads lines, and calls run for each complete statement and each line that starts with a dot.
func forEachStatement(readLine func(continued bool) (string, error), run func(string) error) error {
	pending := ""
	for {
		line, err := readLine(pending != "")
		switch {
		case errors.Is(err, errDiscarded):
			pending = ""
			continue
		case errors.Is(err, io.EOF) && pending != "":
			return run(strings.TrimSpace(pending))
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		var statements []string
		if trimmed := strings.TrimSpace(line); pending == "" && strings.HasPrefix(trimmed, ".") {
			statements = []string{trimmed}
		} else {
			statements, pending = splitStatements(pending + line + "\n")
		}
		for _, sql := range statements {
			if sql == ".quit" {
				return nil
			}
			if err := run(sql); err != nil {
				return err
			}
		}
	}
}

// splitStatements returns the statements of text that end with a semicolon, and the incomplete rest. It omits
// statements, and a rest, that consist only of comments.
func splitStatements(text string) (statements []string, rest string) {
	start, empty := 0, true
	for _, t := range sqllex.SQLite.Scan(text) {
		if t.Is(";") {
			if !empty {
				statements = append(statements, strings.TrimSpace(text[start:t.Start]))
			}
			start = t.End
		}
		empty = t.Is(";")
	}
	if empty {
		return statements, ""
	}
	return statements, text[start:]
}

// shell reads statements with line editing. An error or Ctrl-C ends only the current statement.
func (s *session) shell(file *os.File) error {
	s.flags.Typed = true
	keys := &keyboard{Reader: file, Writer: s.Out}
	terminal := term.NewTerminal(keys, "")
	history := s.loadHistory(terminal.History)
	defer saveHistory(history, terminal.History)
	s.Note("End each statement with a semicolon. Type .tables to list the tables, .at -2h to query the past, and .quit or Ctrl-D to exit.")
	return forEachStatement(func(continued bool) (string, error) {
		fd := int(file.Fd())
		previous, err := term.MakeRaw(fd)
		if err != nil {
			return "", fmt.Errorf("cannot configure the terminal: %w", err)
		}
		defer term.Restore(fd, previous)
		if width, height, err := term.GetSize(fd); err == nil && width > 0 {
			s.Width = width
			_ = terminal.SetSize(width, height) // ReadLine reports a broken terminal
		}
		terminal.SetPrompt(s.prompt(continued))
		line, err := terminal.ReadLine()
		if keys.interrupted {
			keys.interrupted, err = false, errDiscarded
		}
		return line, err
	}, func(sql string) error {
		ctx, stop := signal.NotifyContext(context.WithoutCancel(s.Ctx), os.Interrupt, syscall.SIGTERM)
		defer stop()
		if err := s.run(ctx, sql); ctx.Err() != nil {
			s.Note("")
		} else if err != nil {
			s.Fail(err)
		}
		return nil
	})
}

// prompt returns the shell's prompt, which shows whether statements run as of the past.
func (s *session) prompt(continued bool) string {
	switch {
	case continued:
		return "  ...> "
	case s.at != "":
		return " past> "
	}
	return "gesta> "
}

// keyboard adapts the input for term.Terminal, which would exit on Ctrl-C and drop the tabs of a pasted statement.
type keyboard struct {
	io.Reader
	io.Writer
	interrupted bool
}

func (k *keyboard) Read(p []byte) (int, error) {
	n, err := k.Reader.Read(p)
	for i, key := range p[:n] {
		switch key {
		case '\x03':
			p[i], k.interrupted = '\r', true
		case '\t':
			p[i] = ' '
		}
	}
	return n, err
}

// loadHistory adds the lines of earlier shells, and returns their file, or "" if there is no configuration directory.
func (s *session) loadHistory(h term.History) string {
	if s.CredentialsFile() == "" {
		return ""
	}
	file := filepath.Join(filepath.Dir(s.CredentialsFile()), "sql_history")
	text, _ := os.ReadFile(file) // the shell works without a history
	for line := range strings.Lines(string(text)) {
		h.Add(strings.TrimSuffix(line, "\n"))
	}
	return file
}

// saveHistory writes the history if it can. Only the user may read it, because statements can contain personal data.
func saveHistory(file string, h term.History) {
	var text []byte
	for i := h.Len() - 1; i >= 0; i-- {
		if line := h.At(i); line != "" {
			text = append(text, line+"\n"...)
		}
	}
	if file != "" && os.MkdirAll(filepath.Dir(file), 0o700) == nil {
		_ = os.WriteFile(file, text, 0o600)
	}
}
