package s3_test

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/backup/objects/s3"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Every store in these tests has credentials or a mock that provides them, so none asks for an instance role.

func open(t *testing.T, c s3.Config) *s3.Store {
	t.Helper()
	s, err := s3.New(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func configFor(t *testing.T, server *httptest.Server) s3.Config {
	t.Cleanup(server.Close)
	c := s3.Config{Endpoint: server.URL, Region: "us-east-1", Bucket: "backups", AccessKeyID: "id", SecretAccessKey: "secret"}
	if server.TLS != nil {
		c.CA = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	}
	return c
}

func TestPutIsPlain(t *testing.T) {
	data := []byte(strings.Repeat("x", 100_000))
	sum := md5.Sum(data)
	handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.Method != http.MethodPut || r.URL.RequestURI() != "/backups/a/b" || string(body) != string(data) || r.ContentLength != int64(len(data)) {
			t.Errorf("got %s %s with %d bytes", r.Method, r.URL, len(body))
		}
		if r.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]) || r.Header.Get("If-None-Match") != "*" {
			t.Errorf("the digest or the condition is wrong: %v", r.Header)
		}
		for name := range r.Header {
			if strings.Contains(name, "Checksum") || strings.Contains(name, "Trailer") || name == "Content-Encoding" {
				t.Errorf("compatible stores may reject the header %s", name)
			}
		}
	})
	for _, server := range []*httptest.Server{httptest.NewServer(handler), httptest.NewTLSServer(handler)} {
		if err := open(t, configFor(t, server)).Create(t.Context(), "a/b", data); err != nil {
			t.Error(err)
		}
	}
}

func TestErrorCodes(t *testing.T) {
	for _, test := range []struct {
		status int
		code   string
		want   errs.Code
	}{
		{412, "PreconditionFailed", errs.Conflict},
		{409, "ConditionalRequestConflict", errs.Unavailable}, // a concurrent put, which may yet fail
		{501, "NotImplemented", errs.Unsupported},
		{403, "AccessDenied", errs.Forbidden},
		{404, "NoSuchBucket", errs.Invalid},
		{507, "XMinioStorageFull", errs.NoSpace},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(test.status)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>refused</Message></Error>", test.code)
		}))
		err := open(t, configFor(t, server)).Create(t.Context(), "a", nil)
		if errs.CodeOf(err) != test.want || !strings.Contains(err.Error(), "s3://backups/a") {
			t.Errorf("%s: got %v with code %s, want %s", test.code, err, errs.CodeOf(err), test.want)
		}
	}
}

func TestInterruptedDownloadIsNotCorruption(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Last-Modified", "Thu, 01 Jan 2026 00:00:00 GMT")
		w.Header().Set("Content-Length", "100")
		fmt.Fprint(w, "short")
	}))
	if data, err := open(t, configFor(t, server)).Get(t.Context(), "a"); errs.CodeOf(err) != errs.Unavailable {
		t.Errorf("Get = %q, %v; want unavailable", data, err)
	}
}

func TestListReadsAllPages(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page := "<IsTruncated>true</IsTruncated><NextContinuationToken>next</NextContinuationToken><Contents><Key>b</Key></Contents><Contents><Key>folder/</Key></Contents>"
		if r.FormValue("continuation-token") == "next" {
			page = "<Contents><Key>a</Key></Contents>"
		}
		fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", page)
	}))
	listed, err := open(t, configFor(t, server)).List(t.Context(), "", "")
	if err != nil || len(listed) != 2 || listed[0].Key != "a" || listed[1].Key != "b" {
		t.Errorf("List = %v, %v; want a and b", listed, err)
	}
}

func TestCredentialsFromEnvironment(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "from-environment")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); !strings.Contains(got, "Credential=from-environment/") {
			t.Errorf("%s %s has the authorization %q", r.Method, r.URL, got)
		}
	}))
	// If the variables were ignored, the request for a role would go to the mock too.
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", "")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", server.URL+"/role")
	c := configFor(t, server)
	c.AccessKeyID, c.SecretAccessKey = "", ""
	if err := open(t, c).Put(t.Context(), "a", nil); err != nil {
		t.Error(err)
	}
}

func TestInvalidConfig(t *testing.T) {
	for _, test := range []struct {
		field  string
		change func(*s3.Config)
	}{
		{"endpoint", func(c *s3.Config) { c.Endpoint = "s3.example.org" }},
		{"endpoint", func(c *s3.Config) { c.Endpoint = "https://s3.example.org/bucket" }},
		{"endpoint", func(c *s3.Config) { c.Endpoint = "https://id:hunter2@s3.example.org" }},
		{"bucket", func(c *s3.Config) { c.Bucket = "a/b" }},
		{"prefix", func(c *s3.Config) { c.Prefix = "a/../b" }},
		{"credentials", func(c *s3.Config) { c.SecretAccessKey = "" }},
		{"ca", func(c *s3.Config) { c.CA = []byte("text") }},
	} {
		c := s3.Config{Endpoint: "https://s3.example.org", Bucket: "backups", AccessKeyID: "id", SecretAccessKey: "hunter2"}
		test.change(&c)
		_, err := s3.New(c) // sends no request
		if errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != test.field || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("New(%+v) = %v, want an invalid %s", c, err, test.field)
		}
	}
}

func TestPrivateCA(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	c, bundle := configFor(t, server), filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(bundle, c.CA, 0o600); err != nil {
		t.Fatal(err)
	}
	c.CA = nil
	for _, file := range []string{"", bundle} {
		t.Setenv("AWS_CA_BUNDLE", file)
		store, err := s3.New(c)
		if err != nil {
			t.Fatal(err)
		}
		err = store.Put(t.Context(), "a", nil)
		if _ = store.Close(); file == "" && (err == nil || !strings.Contains(err.Error(), "--ca-file")) || file != "" && err != nil {
			t.Errorf("with the bundle %q: %v", file, err)
		}
	}
}
