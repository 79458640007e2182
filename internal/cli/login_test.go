package cli

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/test/testcluster"
)

// runWithEnv runs a command line with the given environment.
func runWithEnv(t *testing.T, environ []string, in io.Reader, args ...string) outcome {
	t.Helper()
	var out, err bytes.Buffer
	env := testEnvironment(t, in, &out, &err)
	env.Environ = environ
	code := Run(t.Context(), args, env)
	return outcome{code, out.String(), err.String()}
}

// Login saves the token for one server only, in a private file, without printing it.
func TestLoginSavesToken(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr, home := testServer(t), t.TempDir()
		environ := []string{"HOME=" + home, "AppData=" + home}
		file := (&command.App{Env: command.Env{Environ: environ}}).CredentialsFile()
		o := runWithEnv(t, environ, strings.NewReader("gesta_marked\n"), "login", "--addr", addr)
		if o.code != 0 || strings.Contains(o.out+o.err, "marked") {
			t.Fatal(o)
		}
		stored, err := command.ReadCredentials(file)
		if err != nil || len(stored.Tokens) != 1 || stored.Tokens[addr] != "gesta_marked" {
			t.Error(stored, err)
		}
		if info, err := os.Stat(file); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Error(info, err)
		}
		for _, bad := range []string{"", " \n", "two words", "-----BEGIN\nKEY-----"} {
			if o := runWithEnv(t, environ, strings.NewReader(bad), "login", "--addr", addr); o.code != 2 || strings.Contains(o.err, "KEY") {
				t.Errorf("%q: %+v", bad, o)
			}
		}
		if o := runWithEnv(t, environ, strings.NewReader("gesta_other"), "login", "--addr", "127.0.0.1:1", "--timeout", "100ms"); o.code == 0 {
			t.Error("a token was saved for an unreachable server")
		}
		if again, err := command.ReadCredentials(file); err != nil || len(again.Tokens) != 1 {
			t.Error(again, err)
		}
	})
}

// tokenSentTo returns the token that a command would send to a server. local is true if it is the local node's admin
// token.
func tokenSentTo(t *testing.T, environ []string, file, addr string) (token string, local bool, err error) {
	t.Helper()
	o, err := (&command.App{Env: command.Env{Environ: environ}}).ClientOptions(command.Remote{Addr: []string{addr}, TokenFile: file, Timeout: time.Second})
	if err != nil {
		return "", false, err
	}
	switch {
	case o.TokenSource != nil:
		token, err = o.TokenSource(t.Context())
	case o.LocalTokenSource != nil:
		token, err = o.LocalTokenSource(t.Context())
		local = true
	default:
		token = o.Token
	}
	return token, local, err
}

// TestTokenPrecedence checks the order of the token sources, and that only the first one present is used.
func TestTokenPrecedence(t *testing.T) {
	dir := t.TempDir()
	file, stored := filepath.Join(dir, "token"), filepath.Join(dir, "kept.json")
	for name, text := range map[string]string{"token": "from-file\n", "admin.token": "from-node\n", "kept.json": `{"tokens":{"a:1":"from-login"}}`, "empty": "\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	all := []string{"GESTA_TOKEN=from-variable", "GESTA_CREDENTIALS=" + stored, "GESTA_DATA=" + dir}
	for _, c := range []struct {
		environ    []string
		file, addr string
		want       string
		local      bool
	}{
		{all, file, "a:1", "from-file", false},
		{all, "", "a:1", "from-variable", false},
		{append(all, "GESTA_TOKEN_FILE="+file), "", "a:1", "from-variable", false},
		{append(all[1:], "GESTA_TOKEN_FILE="+file), "", "a:1", "from-file", false},
		{append(all[1:], "GESTA_TOKEN_FILE=missing"), file, "a:1", "from-file", false},
		{all[1:], "", "a:1", "from-login", false},
		{all[1:], "", "b:1", "from-node", true},
		{all[2:], "", "a:1", "from-node", true},
	} {
		if token, local, err := tokenSentTo(t, c.environ, c.file, c.addr); token != c.want || local != c.local || err != nil {
			t.Errorf("%+v: %q %v %v", c, token, local, err)
		}
	}
	for _, missing := range []string{filepath.Join(dir, "empty"), filepath.Join(dir, "nothing")} {
		if _, _, err := tokenSentTo(t, []string{"GESTA_TOKEN_FILE=" + missing}, "", "a:1"); err == nil || !strings.Contains(err.Error(), "GESTA_TOKEN_FILE") {
			t.Error(missing, err)
		}
		if _, _, err := tokenSentTo(t, all, missing, "a:1"); err == nil {
			t.Error(missing, "is a token")
		}
	}
}

// TestTokenGivenAsFileName checks that the error does not reveal a token that was given in place of its file.
func TestTokenGivenAsFileName(t *testing.T) {
	for _, token := range []string{
		"gesta_" + strings.Repeat("a2", 26), "gesta_" + strings.Repeat("a2", 13), "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhbm4ifQ.c2ln",
		strings.Repeat("0f", 32), strings.Repeat("aB/+", 10) + "abc=",
	} {
		_, _, fromVariable := tokenSentTo(t, []string{"GESTA_TOKEN_FILE=" + token}, "", "a:1")
		_, _, fromFlag := tokenSentTo(t, nil, token, "a:1")
		fromLogin := runWithEnv(t, nil, nil, "login", "--token-file", token)
		if fromLogin.code == 0 || !strings.Contains(fromLogin.err, "looks like a token") || strings.Contains(fromLogin.err, token) {
			t.Errorf("%s: %+v", token, fromLogin)
		}
		for _, err := range []error{fromVariable, fromFlag} {
			if err == nil || strings.Contains(err.Error(), token) {
				t.Errorf("%s: %v", token, err)
			}
		}
	}
	if _, _, err := tokenSentTo(t, nil, "gesta_app.token", "a:1"); err == nil || !strings.Contains(err.Error(), "gesta_app.token") {
		t.Errorf("the error does not name a missing file: %v", err)
	}
}

// No flag may take a secret, because flags are visible in the process list and the shell history.
func TestNoFlagTakesASecret(t *testing.T) {
	page, err := Reference()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"token", "password", "secret", "credential", "api-key"} {
		if strings.Contains(page, "--"+name+"=") || strings.Contains(page, "--"+name+"`") {
			t.Errorf("a command takes --%s; read it from a file, the environment or standard input instead", name)
		}
	}
}

// In permissive mode, an unknown token is not an error, but whoami warns that it would be rejected.
func TestWhoami(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		if o := runWithEnv(t, nil, nil, "whoami", "--addr", addr); o.code != 0 || !strings.Contains(o.out, "anonymous") || !strings.Contains(o.out, "permissive mode") {
			t.Error(o)
		}
		o := runWithEnv(t, []string{"GESTA_TOKEN=gesta_marked"}, nil, "whoami", "--addr", addr)
		if o.code != 0 || !strings.Contains(o.err, "would be rejected") || strings.Contains(o.out+o.err, "marked") {
			t.Error(o)
		}
	})
}
