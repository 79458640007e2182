package eventcmd

import (
	"bufio"
	"bytes"
	"errors"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/importcmd"
)

const (
	// maxStreamsPerFile limits the number of streams in a file, because all of them are held in memory.
	maxStreamsPerFile = 1_000_000
	// maxStreamNameLength exceeds the combined length of any valid topic and key.
	maxStreamNameLength = 64 << 10
)

// readStreams reads stream names from a file, one per line. It skips blank lines and lines that start with #. A name
// may be enclosed in double quotes, with inner quotes doubled, as in CSV exports.
func readStreams(a *command.App, file string) (all []command.Target, err error) {
	text, closeFile, err := importcmd.OpenText(a, file)
	if err != nil {
		return nil, err
	}
	defer closeFile()
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, maxStreamNameLength)
	lines.Split(scanAnyLine)
	for n := 1; lines.Scan(); n++ {
		t, ok, err := parseStreamLine(lines.Text(), n == 1)
		if err != nil {
			return nil, errs.New(errs.Invalid, "%s, line %d: %w", file, n, err)
		}
		if !ok {
			continue
		}
		if len(all) == maxStreamsPerFile {
			return nil, errs.New(errs.TooLarge, "%s lists more than %d streams; split it into smaller files", file, maxStreamsPerFile)
		}
		all = append(all, t)
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return nil, errs.New(errs.Invalid, "%s has a line longer than %d bytes; put one TOPIC/KEY on each line", file, maxStreamNameLength)
	}
	return all, lines.Err()
}

// scanAnyLine is a bufio.SplitFunc that accepts \n, \r\n and \r as line endings.
func scanAnyLine(data []byte, end bool) (advance int, token []byte, err error) {
	i := bytes.IndexAny(data, "\r\n")
	switch {
	case i < 0 && !end:
		return 0, nil, nil
	case i < 0 && len(data) == 0:
		return 0, nil, nil
	case i < 0:
		return len(data), data, nil
	case data[i] == '\n' || i+1 < len(data) && data[i+1] != '\n':
		return i + 1, data[:i], nil
	case i+1 < len(data):
		return i + 2, data[:i], nil
	case end:
		return i + 1, data[:i], nil
	}
	return 0, nil, nil // need more data to see whether \n follows
}

// parseStreamLine parses one line. ok is false for a blank line or a comment.
func parseStreamLine(line string, first bool) (t command.Target, ok bool, err error) {
	if first {
		line = strings.TrimPrefix(line, "\ufeff")
	}
	line = strings.TrimSpace(line)
	if line == "" || line[0] == '#' {
		return command.Target{}, false, nil
	}
	if line[0] == '"' {
		if line, err = unquoted(line); err != nil {
			return command.Target{}, false, err
		}
	}
	t, err = command.ParseTarget(line)
	if err == nil && (!t.Stream || t.Key == "") {
		err = errs.New(errs.Invalid, "missing key in %q; use TOPIC/KEY, for example customers/ann", line)
	}
	return t, err == nil, err
}

// unquoted removes the CSV quoting from a line that starts with a double quote.
func unquoted(line string) (string, error) {
	body, closed := strings.CutSuffix(line[1:], `"`)
	if closed && !strings.Contains(strings.ReplaceAll(body, `""`, ""), `"`) {
		return strings.TrimSpace(strings.ReplaceAll(body, `""`, `"`)), nil
	}
	return "", errs.New(errs.Invalid, "%.80q has multiple values or an unclosed quote; put one TOPIC/KEY on each line", line)
}
