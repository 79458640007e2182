package node

import (
	"bufio"
	"bytes"
	"fmt"
	"html"
	"io"
	"net/http"
	"os"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// profiles returns a handler with the same paths and parameters as net/http/pprof. That package is not imported because
// it registers itself on http.DefaultServeMux, which a program that embeds a node may expose publicly.
func profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/{$}", listProfiles)
	mux.HandleFunc("/debug/pprof/{name}", serveProfile)
	mux.HandleFunc("/debug/pprof/cmdline", func(w http.ResponseWriter, _ *http.Request) {
		plainText(w)
		fmt.Fprint(w, strings.Join(os.Args, "\x00"))
	})
	mux.HandleFunc("/debug/pprof/symbol", serveSymbols)
	mux.HandleFunc("/debug/pprof/profile", timedProfile(30, "profile", pprof.StartCPUProfile, pprof.StopCPUProfile))
	mux.HandleFunc("/debug/pprof/trace", timedProfile(1, "trace", trace.Start, trace.Stop))
	return mux
}

func plainText(w http.ResponseWriter) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
}

// download sets the headers that mark the response as a binary attachment.
func download(w http.ResponseWriter, name string) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
}

func writeProfileError(w http.ResponseWriter, status int, text string) {
	w.Header().Set("X-Go-Pprof", "1") // makes go tool pprof display the message
	w.Header().Del("Content-Disposition")
	plainText(w)
	w.WriteHeader(status)
	fmt.Fprintln(w, text)
}

// listProfiles serves the index page.
func listProfiles(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	fmt.Fprint(w, "<!doctype html><title>Profiles</title><h1>Profiles</h1><table>")
	for _, p := range pprof.Profiles() {
		name := html.EscapeString(p.Name())
		fmt.Fprintf(w, "<tr><td>%d<td><a href='%s?debug=1'>%s</a>", p.Count(), name, name)
	}
	fmt.Fprint(w, "</table><p><a href='goroutine?debug=2'>full goroutine stack dump</a><p><a href='profile?seconds=10'>processor time</a>",
		"<p><a href='trace?seconds=1'>execution trace</a><p><a href='cmdline'>command line</a>\n")
}

// secondsOf returns the requested profile duration, or 0 if it is missing or invalid.
func secondsOf(r *http.Request) time.Duration {
	s, err := strconv.ParseFloat(r.FormValue("seconds"), 64)
	if err != nil || s <= 0 {
		return 0
	}
	return time.Duration(s * float64(time.Second))
}

// timedProfile returns a handler that records a profile for the requested duration, or for the default number of
// seconds.
func timedProfile(defaultSeconds int, name string, start func(w io.Writer) error, stop func()) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		d := secondsOf(r)
		if d == 0 {
			d = time.Duration(defaultSeconds) * time.Second
		}
		download(w, name)
		if err := start(w); err != nil {
			writeProfileError(w, http.StatusInternalServerError, "Could not start: "+err.Error())
			return
		}
		defer stop()
		_ = retry.Sleep(r.Context(), d) // ends early if the client disconnects
	}
}

// serveProfile serves a named profile. With the seconds parameter, it serves the change over that period.
func serveProfile(w http.ResponseWriter, r *http.Request) {
	p := pprof.Lookup(r.PathValue("name"))
	if p == nil {
		writeProfileError(w, http.StatusNotFound, "Unknown profile")
		return
	}
	if gc, _ := strconv.Atoi(r.FormValue("gc")); p.Name() == "heap" && gc > 0 {
		runtime.GC()
	}
	debug, _ := strconv.Atoi(r.FormValue("debug"))
	d := secondsOf(r)
	switch {
	case d > 0 && debug != 0:
		writeProfileError(w, http.StatusBadRequest, "seconds and debug params are incompatible")
	case d > 0:
		serveDelta(w, r, p, d)
	case debug != 0:
		plainText(w)
		_ = p.WriteTo(w, debug)
	default:
		download(w, p.Name())
		_ = p.WriteTo(w, 0)
	}
}

// deltaProfiles lists the profiles that support the seconds parameter.
var deltaProfiles = []string{"allocs", "block", "goroutine", "heap", "mutex", "threadcreate"}

func serveDelta(w http.ResponseWriter, r *http.Request, p *pprof.Profile, d time.Duration) {
	if !slices.Contains(deltaProfiles, p.Name()) {
		writeProfileError(w, http.StatusBadRequest, `"seconds" parameter is not supported for this profile type`)
		return
	}
	var before, after bytes.Buffer
	_ = p.WriteTo(&before, 0)       // writing to a buffer cannot fail
	_ = retry.Sleep(r.Context(), d) // ends early if the client disconnects
	if r.Context().Err() != nil {
		return
	}
	_ = p.WriteTo(&after, 0)
	delta, err := profileDelta(before.Bytes(), after.Bytes(), d)
	if err != nil {
		writeProfileError(w, http.StatusInternalServerError, "failed to compute delta: "+err.Error())
		return
	}
	download(w, p.Name()+"-delta")
	_, _ = w.Write(delta)
}

// serveSymbols resolves a list of program counters, separated by "+", to function names.
func serveSymbols(w http.ResponseWriter, r *http.Request) {
	plainText(w)
	asked := bufio.NewReader(strings.NewReader(r.URL.RawQuery))
	if r.Method == http.MethodPost {
		asked = bufio.NewReader(http.MaxBytesReader(w, r.Body, 1<<20))
	}
	var found strings.Builder
	found.WriteString("num_symbols: 1\n") // pprof checks only whether the count is nonzero
	for {
		word, err := asked.ReadString('+')
		if pc, bad := strconv.ParseUint(strings.TrimSuffix(word, "+"), 0, 64); bad == nil && pc != 0 {
			if f := runtime.FuncForPC(uintptr(pc)); f != nil {
				fmt.Fprintf(&found, "%#x %s\n", pc, f.Name())
			}
		}
		if err != nil {
			break
		}
	}
	fmt.Fprint(w, found.String())
}
