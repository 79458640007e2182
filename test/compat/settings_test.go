package compat

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// givenSettings are the settings passed to the server when a release is recorded.
var givenSettings = map[string]any{
	"data": "./elsewhere", "grpc": "127.0.0.1:0", "http": "127.0.0.1:0", "drain_timeout": "3s", "min_free_disk": "65MiB", "memory_limit": "1GiB", "insecure": "true",
	"tls.cert": "cert.pem", "tls.key": "key.pem", "tls.peer_ca": "cert.pem", "log.level": "debug", "log.format": "json",
	"node_id": "node-7", "peer_listen": "127.0.0.1:0", "peer_advertise": "127.0.0.1:7091", "advertise": "127.0.0.1:7071", "http_advertise": "127.0.0.1:7081",
	"initial_members": "node-7=127.0.0.1:7091", "zone": "east", "replication": "5", "webhooks": "webhooks.json", "admin": "127.0.0.1:0", "trace.stream_every": "7",
	"http_header_timeout": "6s", "http_body_timeout": "11s", "http_write_timeout": "31s", "http_idle_timeout": "3m0s", "http_heartbeat": "16s",
	"cors_origins": "https://example.org", "join": "", "join_wait": "false", "discover": "",
	"limits.event_bytes": "2MiB", "limits.commit_bytes": "5MiB", "limits.commit_events": "1000", "limits.commit_streams": "99", "limits.entry_bytes": "2MiB",
	"limits.key_bytes": "2KiB", "limits.topic_bytes": "99B", "limits.id_bytes": "99B", "limits.type_bytes": "99B", "limits.metadata_entries": "65",
	"limits.metadata_bytes": "17KiB", "limits.tags": "33", "limits.tag_bytes": "99B", "limits.state_bytes": "2MiB", "limits.reply_bytes": "257KiB",
	"limits.segment_bytes": "65MiB", "limits.uncommitted_bytes": "65MiB", "limits.in_flight_bytes": "17MiB", "limits.shards": "65", "limits.topics": "9999",
	"limits.heads_cache_bytes": "129MiB", "limits.block_cache_bytes": "65MiB", "limits.entity_cache_bytes": "257MiB", "limits.id_window_events": "9999999",
	"limits.id_window": "25h0m0s", "paused": "true", "tls.mode": "prefer", "tls.client_ca": "cert.pem", "tls.peer_cert": "cert.pem",
	"tls.peer_key": "key.pem", "initial_access": "closed", "admin_token_file": "first.token", "compat_subject": "token:shop", "secrets": ".",
	"sqlite": "tables", "founders": "0", "http_hosts": "gesta.example.org", "metrics_private": "true", "http_client_certificates": "true",
	"cluster_name": "shop", "timers.max_clock_jump": "2h0m0s", "timers.test_clock": "true",
	"compress_after": "12h", "refold": "false", "erase_every": "6h",
}

// settings passes settings to a server by file, environment variable and flag, and returns the effective values that it
// logs.
func settings(t *testing.T, program string, given map[string]any) any {
	dir := t.TempDir()
	certificate(t, dir)
	must(t, os.WriteFile(filepath.Join(dir, "webhooks.json"), []byte(`{"handlers":[]}`), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "first.token"), []byte(strings.Repeat("test", 16)), 0o600))
	var variables, flags []string
	nested := map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		value := fmt.Sprint(given[name])
		word := strings.NewReplacer(".", "_").Replace(name)
		variables = append(variables, "GESTA_"+strings.ToUpper(word)+"="+value)
		flags = append(flags, "--"+strings.ReplaceAll(word, "_", "-")+"="+value)
		if group, member, ok := strings.Cut(name, "."); ok {
			if nested[group] == nil {
				nested[group] = map[string]any{}
			}
			nested[group].(map[string]any)[member] = value
		} else {
			nested[name] = value
		}
	}
	file, err := json.Marshal(nested) // JSON is valid YAML
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "gesta.yaml"), file, 0o600))
	return map[string]any{
		"given":        given,
		"by file":      effectiveSettings(t, program, dir, nil, "--config", "gesta.yaml"),
		"by variables": effectiveSettings(t, program, dir, variables),
		"by flags":     effectiveSettings(t, program, dir, nil, flags...),
		"by default":   effectiveSettings(t, program, dir, nil),
		"by all":       effectiveSettings(t, program, dir, []string{"GESTA_CONFIG=gesta.yaml", "GESTA_ZONE=variable", "GESTA_REPLICATION=3"}, "--zone", "flag"),
	}
}

// effectiveSettings returns the settings that a server logs. The default ports cannot be reserved, so it waits while
// another process uses them.
func effectiveSettings(t *testing.T, program, dir string, variables []string, flags ...string) (logged map[string]any) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	until(t, ctx, "the server's ports are free", func() bool {
		logged = logSettings(t, program, dir, variables, append([]string{"serve"}, flags...))
		return logged != nil
	})
	return logged
}

// logSettings starts a server, returns the settings that it logs, and kills it. It returns nil if a port is in use.
func logSettings(t *testing.T, program, dir string, variables, flags []string) map[string]any {
	t.Helper()
	serve := exec.CommandContext(t.Context(), program, flags...)
	serve.Dir, serve.Env = dir, append([]string{"GESTA_LOG_FORMAT=json"}, variables...)
	log, err := serve.StderrPipe()
	must(t, err)
	must(t, serve.Start())
	defer func() { _, _ = serve.Process.Kill(), serve.Wait() }() // it may have exited already
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if line, err := parse(lines.Bytes()); err == nil && line["drain_timeout"] != nil {
			delete(line, "time")
			delete(line, "msg")
			delete(line, "limits_at_default")
			return map[string]any(line)
		}
		if t.Log(lines.Text()); strings.Contains(lines.Text(), "already in use") {
			return nil
		}
	}
	t.Fatalf("gesta %s did not log its settings", strings.Join(flags, " "))
	return nil
}

// certificate writes cert.pem and key.pem to dir.
func certificate(t *testing.T, dir string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	about := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), DNSNames: []string{"localhost"}, IsCA: true, BasicConstraintsValid: true}
	cert, err := x509.CreateCertificate(rand.Reader, about, about, key.Public(), key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	for name, block := range map[string]*pem.Block{"cert.pem": {Type: "CERTIFICATE", Bytes: cert}, "key.pem": {Type: "PRIVATE KEY", Bytes: private}} {
		must(t, os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(block), 0o600))
	}
}
