package integration

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/prototext"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// output is a concurrency-safe buffer that collects everything that a node emits.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

func (o *output) has(s string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return bytes.Contains(o.text.Bytes(), []byte(s))
}

// TestSecretsDoNotLeak sends valid and invalid credentials with debug logging, tracing and profiling enabled. The
// credentials must not appear in responses, logs, traces, metrics, profiles or the data directory.
func TestSecretsDoNotLeak(t *testing.T) {
	clearOTelEnv(t)
	at, out := openCollector(t), &output{}
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://"+at.addr)
	c := testcluster.DefaultConfig(t)
	c.TraceEvery, c.Admin = 1, "127.0.0.1:0"
	n := start(t, c, node.WithLogger(slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelDebug}))))
	asAdmin := admin.WithCaller(t.Context(), gateway.Caller{Local: true, Identity: authz.Server()})
	made, err := n.Internals().Authn.CreateToken(asAdmin, &gestav1.CreateTokenRequest{Name: "billing"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.Internals().Authn.CloseAccess(asAdmin, &gestav1.CloseAccessRequest{Force: true}); err != nil {
		t.Fatal(err)
	}
	secrets := map[string]string{ // keyed by the full Authorization header
		"Bearer " + made.GetSecret(): made.GetSecret(), "Bearer " + n.Internals().AdminToken: n.Internals().AdminToken,
		"Bearer gesta_marked1unknown": "marked1unknown", "gesta_marked2bare": "marked2bare", "Token marked3other": "marked3other",
		"Basic bWFya2VkNGJhc2lj": "bWFya2VkNGJhc2lj", "Bearer eyJhbGciOi.marked5jwt.x": "marked5jwt",
	}
	for header := range secrets {
		callAll(t, n, header, out)
	}
	testkit.Eventually(t, "denied requests are logged", func() bool { return out.has(`msg="request denied"`) })
	for _, page := range []string{"cmdline", "goroutine?debug=2", "heap?debug=1", "allocs?debug=1"} {
		fetch(t, "http://"+n.AdminAddr()+"/debug/pprof/"+page, "Bearer "+n.Internals().AdminToken, out)
	}
	n.Stop() // flushes the exporters
	at.mu.Lock()
	for _, s := range at.spans {
		_, _ = io.WriteString(out, prototext.Format(s))
	}
	for _, m := range at.metrics {
		_, _ = io.WriteString(out, prototext.Format(m))
	}
	spans := len(at.spans)
	at.mu.Unlock()
	if spans == 0 {
		t.Error("nothing was traced")
	}
	collectDataDir(t, c.Data, out)
	for header, secret := range secrets {
		if scheme, _, _ := strings.Cut(header, " "); out.has(secret) {
			t.Errorf("the secret after %.6s… leaked: %s", scheme, leakContext(out, secret))
		}
	}
}

// callAll makes gRPC and HTTP requests with an Authorization header, and collects the responses.
func callAll(t *testing.T, n *testcluster.Node, header string, out *output) {
	t.Helper()
	for _, path := range []string{"/v1/topics/orders/events", "/v1/topics", "/v1/status", "/v1/resources", "/metrics", "/ready", "/v1/nothing"} {
		fetch(t, "http://"+n.HTTPAddr()+path, header, out)
	}
	ctx := metadata.AppendToOutgoingContext(testcluster.Context(t), "authorization", header)
	_, err := dial(t, n).Append(ctx, &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: "orders", Events: []*gestav1.Event{{Type: "Happened"}}}}})
	if err != nil {
		_, _ = io.WriteString(out, err.Error())
	}
	s, err := dial(t, n).Read(ctx, &gestav1.ReadRequest{Scope: &gestav1.ReadRequest_Topic{Topic: "orders"}})
	for err == nil {
		_, err = s.Recv()
	}
	_, _ = io.WriteString(out, err.Error())
}

func fetch(t *testing.T, address, header string, out *output) {
	t.Helper()
	q, err := http.NewRequestWithContext(context.WithoutCancel(t.Context()), http.MethodGet, address, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Authorization", header)
	a, err := testcluster.HTTPClient(t).Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	_ = a.Header.Write(out)
	if _, err := io.Copy(out, a.Body); err != nil {
		t.Fatal(err)
	}
}

// collectDataDir collects the contents of a data directory, except the admin token file.
func collectDataDir(t *testing.T, dir string, out *output) {
	t.Helper()
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == authn.TokenName {
			return err
		}
		text, err := os.ReadFile(name)
		if err == nil {
			_, err = out.Write(text)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// leakContext returns the text that precedes a leaked secret, without the secret itself.
func leakContext(out *output, secret string) string {
	before, _, _ := strings.Cut(out.text.String(), secret)
	return before[max(0, len(before)-200):]
}
