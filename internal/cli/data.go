package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/node"
)

// maxData bounds what is read from a file or standard input for one event: the greatest payload a server can be set to
// take, and one byte, so that the server says what its limit is.
const maxData = 16<<20 + 1

const standardInput = "standard input"

// readData gives what DATA, @FILE or - stands for as it is to be stored, and its content type. The one that was
// declared decides, then the file's name, then the data: what is meant as JSON must be JSON.
func (a *app) readData(argument, declared string) (data []byte, contentType string, err error) {
	name := "the data"
	switch {
	case argument == "-" || argument == "@-":
		name = standardInput
		data, err = readAll(a.In, name)
	case strings.HasPrefix(argument, "@@"): // a text that begins with @
		data = []byte(argument[1:])
	case strings.HasPrefix(argument, "@"):
		name = argument[1:]
		data, err = readFile(name)
	case declared == "" && isQuoted(argument):
		return nil, "", withHint(errs.New(errs.Invalid, "the data is enclosed in literal quotes that the shell did not remove").With("field", "data"),
			"remove one level of quoting, or pass --content-type text/plain if the quotes are part of the data")
	default:
		data = []byte(argument)
	}
	if err != nil {
		return nil, "", err
	}
	kept, contentType, err := classify(data, declared, name)
	if err != nil {
		return nil, "", withHint(errs.New(errs.Invalid, "%s %w", name, err).With("field", "data"), dataHint(argument, declared, utf8.Valid(data))...)
	}
	return kept, contentType, nil
}

// isQuoted reports whether JSON came with quotes around it: from a variable, or a shell that does not know them.
func isQuoted(argument string) bool {
	inner, begins := strings.CutPrefix(argument, "'")
	inner, ends := strings.CutSuffix(inner, "'")
	return begins && ends && (strings.HasPrefix(inner, "{") || strings.HasPrefix(inner, "["))
}

// classify is jsondata's, which knows no names of files.
func classify(data []byte, declared, name string) ([]byte, string, error) {
	extension := strings.ToLower(filepath.Ext(name))
	if declared == "" && (extension == ".json" || extension == ".geojson" || extension == ".jsonld") {
		return jsondata.Classify(data, jsondata.TypeJSON)
	}
	kept, contentType, err := jsondata.Classify(data, declared)
	if err != nil && declared == "" && (extension == ".txt" || extension == ".log" || extension == ".md" || extension == ".csv") {
		return jsondata.Classify(data, jsondata.TypeText)
	}
	return kept, contentType, err
}

// dataHint says how data is passed that was not meant as JSON, or did not get here whole.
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

func readFile(name string) ([]byte, error) {
	f, err := openFile(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAll(f, name)
}

// openFile opens a file that the command line names; ~ is the home folder, also behind the @ where shells leave it.
func openFile(name string) (*os.File, error) {
	path, err := node.PathOf(name)
	if err != nil {
		return nil, errs.New(errs.Invalid, "%w", err)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fileError(err)
	}
	return f, nil
}

// fileError gives a file's error its code: a missing file is not_found, anything else about it is the caller's to mend
// too.
func fileError(err error) error {
	if os.IsNotExist(err) {
		return errs.New(errs.NotFound, "%w", err)
	}
	return errs.New(errs.Invalid, "%w", err)
}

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
