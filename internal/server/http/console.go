package http

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// consolePolicy is the console's content security policy. The console displays untrusted event data, so it may load
// only its own files and may never parse a string as HTML. Other sites must not frame it, because a node in permissive
// mode would accept any click.
const consolePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
	"frame-ancestors 'none'; base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// consoleTypes maps file extensions to content types. Package mime is not used, because its results depend on the host.
var consoleTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8",
	".txt": "text/plain; charset=utf-8", ".json": typeJSON, ".svg": "image/svg+xml", ".png": "image/png",
	".ico": "image/x-icon",
}

// consoleFile is one static file of the console, prepared for serving.
type consoleFile struct {
	plain, gzipped []byte
	hash           string
}

// consoleRoutes returns the routes of the web console, or nil if files is nil. They need no authentication, because the
// files contain no data.
func consoleRoutes(files fs.FS) []route {
	if files == nil {
		return nil
	}
	load := sync.OnceValues(func() (map[string]*consoleFile, error) { return loadConsole(files) })
	serve := func(w http.ResponseWriter, c *call) error {
		all, err := load()
		if err != nil {
			return fmt.Errorf("cannot load the console's files: %w", err)
		}
		name := cmp.Or(c.path[0], "index.html")
		file := all[name]
		if file == nil {
			return errs.New(errs.NotFound, "the console has no file %.200q", name)
		}
		file.serve(w, c.Request, name)
		return nil
	}
	return []route{
		{pattern: "/console", get: redirectToConsole, head: redirectToConsole},
		{pattern: "/console/{file}", get: serve, head: serve},
	}
}

// redirectToConsole redirects from / or /console to the console. The location is relative, so that it also works behind
// a proxy that adds a path prefix. http.Redirect would make it absolute.
func redirectToConsole(w http.ResponseWriter, _ *call) error {
	w.Header().Set("Location", "console/")
	w.WriteHeader(http.StatusFound)
	return nil
}

// loadConsole reads and compresses the console's files, and returns them by name.
func loadConsole(files fs.FS) (map[string]*consoleFile, error) {
	entries, err := fs.ReadDir(files, ".")
	if err != nil {
		return nil, err
	}
	all := map[string]*consoleFile{}
	for _, e := range entries {
		plain, err := fs.ReadFile(files, e.Name())
		if err != nil {
			return nil, err
		}
		var gzipped bytes.Buffer
		z := gzip.NewWriter(&gzipped)
		_, _ = z.Write(plain) // writes to a buffer cannot fail
		_ = z.Close()
		sum := sha256.Sum256(plain)
		all[e.Name()] = &consoleFile{plain: plain, gzipped: gzipped.Bytes(), hash: hex.EncodeToString(sum[:16])}
	}
	return all, nil
}

// serve writes the file, or 304 if the client has it. Browsers revalidate it on every load, so they never combine the
// files of two releases.
func (f *consoleFile) serve(w http.ResponseWriter, r *http.Request, name string) {
	h := w.Header()
	body, tag := f.plain, f.hash
	if len(f.gzipped) < len(f.plain) && acceptsGzip(r.Header) {
		body, tag = f.gzipped, tag+"-gzip"
		h.Set("Content-Encoding", "gzip")
	}
	h.Set("Content-Type", cmp.Or(consoleTypes[path.Ext(name)], "application/octet-stream"))
	h.Set("ETag", `"`+tag+`"`)
	h.Add("Vary", "Accept-Encoding")
	h.Set("Cache-Control", "no-cache")
	h.Set("Content-Security-Policy", consolePolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(body))
}

// acceptsGzip reports whether Accept-Encoding lists gzip with a nonzero weight.
func acceptsGzip(h http.Header) bool {
	for entry := range strings.SplitSeq(strings.ToLower(strings.Join(h.Values("Accept-Encoding"), ",")), ",") {
		coding, parameter, _ := strings.Cut(entry, ";")
		if strings.TrimSpace(coding) == "gzip" {
			weight, err := strconv.ParseFloat(strings.TrimPrefix(strings.TrimSpace(parameter), "q="), 64)
			return err != nil || weight > 0
		}
	}
	return false
}
