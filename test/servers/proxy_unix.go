//go:build unix

package servers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// nginxConfig keeps nginx in the foreground and its files in its prefix. It changes no limit.
const nginxConfig = `daemon off; pid nginx.pid; error_log stderr notice; events {}
http {
	access_log off;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	%s
}`

// Nginx runs nginx with a server block until the test ends. It returns a function that returns the log.
func Nginx(t testing.TB, server string) (log func() string) {
	t.Helper()
	config := fmt.Sprintf(nginxConfig, server)
	return startProxy(t, "nginx", config, "start worker process", "-p", t.TempDir(), "-e", "stderr", "-c")
}

// HAProxy runs HAProxy with a listen section until the test ends. It returns a function that returns the log.
func HAProxy(t testing.TB, section string) (log func() string) {
	t.Helper()
	return startProxy(t, "haproxy", section+"\n", "Loading success", "-W", "-db", "-n", "256", "-f")
}

// startProxy runs a program with args, followed by the name of a file that contains config.
func startProxy(t testing.TB, program, config, ready string, args ...string) (log func() string) {
	t.Helper()
	Require(t, checkTier())
	path, err := exec.LookPath(program)
	if err != nil {
		path = "/usr/sbin/" + program
	}
	if !exists(path) {
		Require(t, missing(program))
	}
	file := filepath.Join(t.TempDir(), "config")
	Require(t, os.WriteFile(file, []byte(config), 0o644))
	p, err := start(nil, ready, path, append(args, file)...)
	Require(t, err)
	t.Cleanup(func() { p.stop(syscall.SIGTERM) })
	return p.log.String
}
