//go:build unix

package servers

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

//go:embed provider.mjs
var providerProgram []byte

// providerDir is the directory in which tools/servers installs oidc-provider.
const providerDir = "/usr/local/lib/oidc-provider"

// Provider is an OpenID Connect provider. It issues tokens for the user gesta in the group admins, with the audience
// gesta.
type Provider struct {
	// URL is the issuer URL.
	URL string

	dir     string
	process *process
}

// StartProvider starts a provider. The caller must call Stop.
func StartProvider() (*Provider, error) {
	if err := checkTier(); err != nil {
		return nil, err
	}
	node, err := exec.LookPath("node")
	if err != nil || !exists(filepath.Join(providerDir, "node_modules")) {
		return nil, missing("oidc-provider")
	}
	credential, err := unprivilegedUser()
	if err != nil {
		return nil, err
	}
	p := &Provider{}
	if p.dir, err = makeDir(credential, "provider"); err != nil {
		return nil, err
	}
	program := filepath.Join(p.dir, "provider.mjs")
	if err = os.WriteFile(program, providerProgram, 0o644); err == nil {
		for range 5 {
			port, failed := freePort()
			if err = failed; err != nil {
				break
			}
			p.URL = "http://127.0.0.1:" + port
			if p.process, err = start(credential, "it serves", node, program, port, providerDir); err == nil {
				return p, nil
			}
		}
	}
	_ = os.RemoveAll(p.dir) // the startup error takes precedence
	return nil, err
}

// Rotate asks the provider to switch to a new signing key. The switch is asynchronous.
func (p *Provider) Rotate() error { return p.process.cmd.Process.Signal(syscall.SIGHUP) }

// Token returns a new access token.
func (p *Provider) Token(ctx context.Context) (string, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, p.URL+"/token", strings.NewReader("grant_type=client_credentials"))
	if err != nil {
		return "", err
	}
	q.SetBasicAuth("gesta", "gesta")
	q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return "", err
	}
	defer a.Body.Close()
	var response struct {
		Token string `json:"access_token"`
	}
	if err := json.NewDecoder(a.Body).Decode(&response); err != nil || response.Token == "" {
		return "", fmt.Errorf("the provider returned %s without a token: %v", a.Status, err)
	}
	return response.Token, nil
}

// Stop terminates the provider and removes its directory.
func (p *Provider) Stop() {
	p.process.stop(syscall.SIGTERM)
	_ = os.RemoveAll(p.dir) // best effort; this is a temporary directory
}
