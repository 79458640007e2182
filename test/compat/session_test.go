package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

// exchange is one command or HTTP request of a session, with its result.
type exchange struct {
	Run   []string `json:"run,omitempty"`   // arguments of gesta
	Input string   `json:"input,omitempty"` // standard input, or the body

	Request string            `json:"request,omitempty"` // a method and a path
	Header  map[string]string `json:"header,omitempty"`

	Until string `json:"until,omitempty"` // a regular expression: the command is repeated until its output matches
	Save  string `json:"save,omitempty"`  // a file in {dir} that receives the output, which is not recorded
	Shape bool   `json:"shape,omitempty"` // values depend on timing, so only their types are recorded

	volatile []string // members whose values depend on timing; only the recorder uses it

	Exit            int               `json:"exit,omitempty"`
	Status          int               `json:"status,omitempty"`
	ResponseHeaders map[string]string `json:"answered,omitempty"` // headers that programs read
	Out             any               `json:"out,omitempty"`
}

// session runs commands and requests against its own server, which has a handler for tallies.
//
// Arguments, bodies and headers may contain placeholders: {position}, {id} and {attempt} for the last such member
// of a result, {saved} for the last saved output, {dir} for the session's directory, and {http} for the server's
// address.
type session struct {
	t           *testing.T
	program     string // runs the commands
	p           *process
	dir         string
	unreachable string // replaces unreachableAddr

	position, id, attempt, saved string
}

// Scripts and recordings use these values for the address and the port of an unreachable server.
const (
	unreachableAddr = "127.0.0.1:1"
	unreachablePort = "11111"
)

// sessionOpener starts a session in which program runs the commands against server.
type sessionOpener func(t *testing.T, server, program string) *session

func newSession(t *testing.T, server, program string) *session {
	s := openSession(t, server, program, t.TempDir(), "--cors-origins", "https://example.org")
	s.serveTallies()
	return s
}

// openSession starts the server on the directory data in dir.
func openSession(t *testing.T, server, program, dir string, flags ...string) *session {
	s := &session{t: t, program: program, dir: dir, unreachable: unreachableServer(t)}
	s.p = serve(t, server, dir+"/data", append([]string{"--node-id", "n1"}, flags...)...)
	return s
}

// serveTallies attaches the handler for tallies and other kinds. It authenticates as an administrator if the release
// has tokens.
func (s *session) serveTallies(others ...client.Kind) {
	t := s.t
	admin, err := os.ReadFile(s.dir + "/data/admin.token")
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	c, err := client.New(client.Options{Addrs: []string{s.p.grpc}, Token: strings.TrimSpace(string(admin))})
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	serveTally(t, c, others...)
}

// unreachableServer returns the address of a listener that closes every connection.
func unreachableServer(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	return l.Addr().String()
}

// runScript runs a script and returns it with the new results.
func (s *session) runScript(script []exchange) []exchange {
	return s.runAccepting(script, func(string) bool { return false })
}

// runAccepting is like runScript. It rereads a status until every difference from the recording is accepted.
func (s *session) runAccepting(script []exchange, accepts func(difference string) bool) []exchange {
	rejects := func(difference string) bool { return !accepts(difference) }
	answered := make([]exchange, len(script))
	for i, x := range script {
		for deadline := time.Now().Add(testTimeout); ; <-time.After(20 * time.Millisecond) {
			answered[i] = s.runExchange(x)
			if !x.readsStatus() || x.Out == nil || time.Now().After(deadline) {
				break
			}
			all := differences(fmt.Sprintf(".session[%d].out", i), asJSON(s.t, x.Out), asJSON(s.t, answered[i].Out))
			if !slices.ContainsFunc(all, rejects) {
				break
			}
		}
	}
	return answered
}

// mustPlay runs a script in which every exchange must succeed.
func (s *session) mustPlay(script []exchange) {
	for _, x := range script {
		if x.Run != nil {
			x.Run = slices.Concat(x.Run, []string{"--timeout", testTimeout.String()})
		}
		if x = s.runExchange(x); x.Exit != 0 || x.Status >= 300 {
			s.t.Fatalf("failed: %.1000s", jsonText(x))
		}
	}
}

// readsStatus reports whether an exchange only reads a status that the server updates in the background. Such an
// exchange is repeated until the status has the recorded members.
func (x exchange) readsStatus() bool {
	lists := len(x.Run) > 1 && (x.Run[1] == "list" || x.Run[1] == "describe" || x.Run[1] == "status")
	receipts := len(x.Run) > 0 && x.Run[0] == "erasures" // they appear once the shard's retention worker has started
	states := strings.Contains(x.Request, "/states?")    // they come from snapshots while the handler is slow
	return x.Request == "GET /ready" || x.Request == "GET /metrics" || receipts || states || x.Shape && (lists || strings.HasPrefix(x.Request, "GET "))
}

// runExchange runs an exchange and returns it with the new result.
func (s *session) runExchange(x exchange) exchange {
	x.Exit, x.Status, x.ResponseHeaders, x.Out = 0, 0, nil, nil
	if x.Request != "" {
		s.request(&x)
	} else {
		s.run(&x)
	}
	return x
}

func (s *session) fill(text string) string {
	return strings.NewReplacer("{position}", s.position, "{id}", s.id, "{attempt}", s.attempt, "{saved}", s.saved,
		"{dir}", s.dir, "{http}", s.p.http, unreachableAddr, s.unreachable, "port: "+unreachablePort, "port: "+portOf(s.unreachable)).Replace(text)
}

func portOf(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

func (s *session) run(x *exchange) {
	args := make([]string, len(x.Run))
	for i, arg := range x.Run {
		args[i] = s.fill(arg)
	}
	env := []string{"GESTA_ADDR=" + s.p.grpc, "HOME=" + s.dir}
	timeout := testTimeout
	if *record != "" {
		timeout *= 10 // retention takes minutes while a release is recorded
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	var r result
	until(s.t, ctx, fmt.Sprintf("the output of %q matches %s", x.Run, x.Until), func() bool {
		r = execute(s.t, s.program, env, s.fill(x.Input), args...)
		if x.Until != "" && r.exit != 0 {
			s.t.Fatalf("gesta %s: %s", strings.Join(args, " "), r.stderr)
		}
		return regexp.MustCompile(x.Until).MatchString(r.stdout)
	})
	x.Exit = r.exit
	if r.exit != 0 && *record != "" {
		s.t.Logf("gesta %s: %.300s", strings.Join(args, " "), r.stderr)
	}
	switch {
	case x.Save != "":
		s.saved = strings.TrimSpace(r.stdout)
		must(s.t, os.WriteFile(filepath.Join(s.dir, x.Save), []byte(r.stdout), 0o600))
	case x.Until != "": // the output may be that of an intermediate state
	case len(args) > 0 && args[0] == "schema" && r.exit == 0:
		x.Out = resourceSchema(s.t, []byte(r.stdout))
	default:
		x.Out = s.lines([]byte(r.stdout))
	}
}

// resourceSchema returns the fields, values and defaults that a JSON Schema of resources allows.
func resourceSchema(t *testing.T, text []byte) any {
	document, err := parse(text)
	must(t, err)
	return openAPI(document).members(map[string]any(document), 0)
}

// responseHeaders are the headers that programs depend on.
var responseHeaders = []string{"Content-Type", "Etag", "Location", "Allow", "Retry-After", "Access-Control-Allow-Origin"}

func (s *session) request(x *exchange) {
	method, path, _ := strings.Cut(s.fill(x.Request), " ")
	ctx, cancel := context.WithTimeout(s.t.Context(), testTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, "http://"+s.p.http+path, strings.NewReader(s.fill(x.Input)))
	must(s.t, err)
	for name, value := range x.Header {
		r.Header.Set(name, s.fill(value))
	}
	response, err := http.DefaultClient.Do(r)
	must(s.t, err)
	defer response.Body.Close()
	x.Status, x.ResponseHeaders = response.StatusCode, map[string]string{}
	for _, name := range responseHeaders {
		if value := response.Header.Get(name); value != "" {
			x.ResponseHeaders[name] = value
		}
	}
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	if kind == "text/event-stream" {
		x.Out = s.follow(response.Body)
		return
	}
	body, err := io.ReadAll(response.Body)
	must(s.t, err)
	switch {
	case path == "/openapi.json":
		document, err := parse(body)
		must(s.t, err)
		x.Out = routes(s.t, document)
	case strings.HasPrefix(path, "/v1/resources/schema"):
		x.Out = resourceSchema(s.t, body)
	case path == "/metrics":
		x.Out = parseMetrics(string(body))
	case strings.HasSuffix(kind, "json"):
		x.Out = s.lines(body)
	}
}

// follow reads the first few server-sent events of a stream.
func (s *session) follow(body io.Reader) any {
	var lines []any
	text := make([]byte, 1)
	for line := ""; ; line += string(text) {
		if _, err := body.Read(text); err != nil {
			return lines
		}
		if text[0] != '\n' {
			continue
		}
		line = strings.TrimSpace(line)
		if name, value, ok := strings.Cut(line, ":"); ok && name != "" {
			var read any = strings.TrimSpace(value)
			if name == "data" {
				read = s.lines([]byte(value))
			}
			lines = append(lines, map[string]any{name: read})
			if name == "data" && len(lines) >= 6 {
				return lines
			}
		}
		line, text[0] = "", ' '
	}
}

var attemptMember = regexp.MustCompile(`"attempt": ?"([^"]+)"`)

// lines decodes a sequence of JSON values. It returns nil for other text, whose wording may change.
func (s *session) lines(text []byte) any {
	text = []byte(strings.NewReplacer(s.unreachable, unreachableAddr, s.dir, "{dir}",
		`"port":`+portOf(s.unreachable), `"port":`+unreachablePort).Replace(string(text)))
	if m := attemptMember.FindSubmatch(text); m != nil {
		s.attempt = string(m[1])
	}
	var values []any
	for d := json.NewDecoder(bytes.NewReader(text)); ; {
		d.UseNumber()
		var v any
		if err := d.Decode(&v); err == io.EOF {
			return values
		} else if err != nil {
			return nil
		}
		if object, ok := v.(map[string]any); ok {
			if position, ok := object["position"].(string); ok {
				s.position = position
			}
			if id, ok := object["id"].(string); ok {
				s.id = id
			}
		}
		values = append(values, v)
	}
}
