package command

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/userinput"
)

// maxData limits how much is read from a file or standard input for one event. It is one byte more than the largest
// payload that a server can be configured to accept, so that oversized input is detected.
const maxData = 16<<20 + 1

// StandardInput is the name of standard input in messages.
const StandardInput = "standard input"

// ReadData resolves a DATA, @FILE or - argument to a payload and its content type. The type is the declared one if
// given, and is otherwise inferred from the file extension and then from the data. Data that is meant to be JSON must
// be valid JSON.
func (a *App) ReadData(argument, declared string) (data []byte, contentType string, err error) {
	name := "the data"
	switch {
	case argument == "-" || argument == "@-":
		name = StandardInput
		data, err = readAll(a.In, name)
	case strings.HasPrefix(argument, "@@"): // @@ escapes a leading @
		data = []byte(argument[1:])
	case strings.HasPrefix(argument, "@"):
		name = argument[1:]
		data, err = ReadFile(name)
	case declared == "" && isQuoted(argument):
		return nil, "", WithHint(errs.New(errs.Invalid, "the data is enclosed in literal quotes that the shell did not remove").With("field", "data"),
			"remove one level of quoting, or pass --content-type text/plain if the quotes are part of the data")
	default:
		data = []byte(argument)
	}
	if err != nil {
		return nil, "", err
	}
	stored, contentType, err := classify(data, declared, name)
	if err != nil {
		return nil, "", WithHint(errs.New(errs.Invalid, "%s %w", name, err).With("field", "data"), dataHint(argument, declared, utf8.Valid(data))...)
	}
	return stored, contentType, nil
}

// isQuoted reports whether JSON is enclosed in literal single quotes, as left by a variable or by a shell that does not
// interpret them.
func isQuoted(argument string) bool {
	inner, begins := strings.CutPrefix(argument, "'")
	inner, ends := strings.CutSuffix(inner, "'")
	return begins && ends && (strings.HasPrefix(inner, "{") || strings.HasPrefix(inner, "["))
}

// classify is like jsondata.Classify, but also considers the file extension.
func classify(data []byte, declared, name string) ([]byte, string, error) {
	extension := strings.ToLower(filepath.Ext(name))
	if declared == "" && (extension == ".json" || extension == ".geojson" || extension == ".jsonld") {
		return jsondata.Classify(data, jsondata.TypeJSON)
	}
	stored, contentType, err := jsondata.Classify(data, declared)
	if err != nil && declared == "" && (extension == ".txt" || extension == ".log" || extension == ".md" || extension == ".csv") {
		return jsondata.Classify(data, jsondata.TypeText)
	}
	return stored, contentType, err
}

// dataHint returns advice for data that was rejected as invalid JSON: it may not be meant as JSON, or the shell may
// have altered it.
func dataHint(argument, declared string, text bool) []string {
	switch {
	case !text:
		return nil
	case declared != "":
		return []string{"the data must match --content-type; correct one of them"}
	case strings.HasPrefix(argument, "@"), argument == "-":
		return []string{"fix the JSON, or pass --content-type text/plain if the data is not JSON"}
	}
	return []string{"fix the JSON (the shell may have removed its quotes), or pass --content-type text/plain if the data is not JSON"}
}

// ReadFile reads a file named on the command line, up to the size of the largest event.
func ReadFile(name string) ([]byte, error) {
	f, err := OpenFile(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAll(f, name)
}

// OpenFile opens a file named on the command line. It expands a leading ~, which shells do not expand after @.
func OpenFile(name string) (*os.File, error) {
	path, err := userinput.PathOf(name)
	if err != nil {
		return nil, errs.New(errs.Invalid, "%w", err)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fileError(err)
	}
	return f, nil
}

// fileError assigns an error code to a file error: not_found for a missing file, and otherwise invalid.
func fileError(err error) error {
	if os.IsNotExist(err) {
		return errs.New(errs.NotFound, "%w", err)
	}
	return errs.New(errs.Invalid, "%w", err)
}

// readAll reads r to the end, and fails if it exceeds the size of the largest event. name identifies r in errors.
func readAll(r io.Reader, name string) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxData))
	switch {
	case err != nil:
		return nil, fileError(fmt.Errorf("reading %s: %w", name, err))
	case len(data) == maxData:
		return nil, errs.New(errs.TooLarge, "%s exceeds the maximum event size of 16 MiB", name).With("limit", "event_bytes")
	}
	return data, nil
}
