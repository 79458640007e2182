package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/userinput"
)

// fromFile loads a configuration file with the given contents.
func fromFile(t *testing.T, text string) (Config, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "gesta.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return LoadConfig(Sources{File: path})
}

// Every YAML spelling of an empty value leaves the setting at its default.
func TestEmptyYAMLValuesKeepDefaults(t *testing.T) {
	for _, text := range []string{
		"limits:\n#  event_bytes: 2MiB\n", "limits: ~\n", "limits: {}\n", "data:\n", "data: null\n", "data: ~\ngrpc: ~\n", "log:\n  level:\n",
		"---\n", "---\n---\n", "\ufeff# nothing\n", "null\n",
	} {
		if c, err := fromFile(t, text); err != nil || c != DefaultConfig() {
			t.Errorf("%q: %v, data %q", text, err, c.Data)
		}
	}
}

func TestConfigFileSyntax(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	for text, want := range map[string]func(*Config){
		"data: ~/d\n":                              func(c *Config) { c.Data = filepath.Join(home, "d") },
		"data: \"~\"\n":                            func(c *Config) { c.Data = home },
		"data: 'null'\n":                           func(c *Config) { c.Data = "null" },
		"data: ./~/d\n":                            func(c *Config) { c.Data = "./~/d" },
		"\ufeffdata: d\r\n":                        func(c *Config) { c.Data = "d" },
		"cors_origins:\n  - https://a.example\n":   func(c *Config) { c.Web.CORSOrigins = "https://a.example" },
		"cors_origins: [http://a.b, http://c.d]\n": func(c *Config) { c.Web.CORSOrigins = "http://a.b,http://c.d" },
		"insecure: yes\n":                          func(c *Config) { c.Insecure = true },
		"insecure: Off\n":                          func(c *Config) {},
		"data: &here d\nnode_id: *here\n":          func(c *Config) { c.Data, c.Cluster.NodeID = "d", "d" },
		"---\n# about\n---\ndata: d\n":             func(c *Config) { c.Data = "d" },
		"data: d\n---\n":                           func(c *Config) { c.Data = "d" },
	} {
		wanted := DefaultConfig()
		want(&wanted)
		if c, err := fromFile(t, text); err != nil || c != wanted {
			t.Errorf("%q: %v\ngot  %+v\nwant %+v", text, err, c, wanted)
		}
	}
}

func TestConfigFileErrors(t *testing.T) {
	for text, wantText := range map[string]string{
		"data: a\n---\ngrpc: 127.0.0.1:1\n":          ":3: unexpected second YAML document (the first starts on line 1)",
		"data: [a]\n":                                ":1: data must be a single value (path)",
		"cors_origins: [{a: b}]\n":                   "list of scalar values",
		"cors_origins: {a: b}\n":                     "single value",
		"data: |\n  d\n":                             "a line break or another control character",
		"data: \"C:\\new\"\n":                        "a line break or another control character",
		"data: '\"d\"'\n":                            "starts with a literal quote",
		"data: $HOME/d\n":                            "contains the unexpanded variable $HOME",
		"data: /var/${NODE}\n":                       "unexpanded variable ${NODE}",
		"node_id: $(POD_NAME)\n":                     "unexpanded variable $(POD_NAME)",
		"data: ~ann/d\n":                             "~user paths are not supported",
		"data: " + strings.Repeat("x", 1<<20) + "\n": "exceeds the maximum size of 1MiB",
	} {
		_, err := fromFile(t, text)
		if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), wantText) {
			t.Errorf("%.60q: %.300v\nwant %s", text, err, wantText)
		}
	}
}

// Environment files that no shell interprets leave quotes and line endings in their values.
func TestEnvFileQuoting(t *testing.T) {
	t.Chdir(t.TempDir())
	for value, want := range map[string]string{"./d\r": "./d", `"./d"`: "./d", "'./d'\r": "./d", " ./d ": "./d", `"a b"`: "a b", "it's": "it's"} {
		if c, err := LoadConfig(Sources{Env: []string{"GESTA_DATA=" + value}}); err != nil || c.Data != want {
			t.Errorf("%q: %q, %v", value, c.Data, err)
		}
	}
	_, err := LoadConfig(Sources{Env: []string{"GESTA_DATA=./d  # checked"}})
	if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "contains an inline comment") {
		t.Errorf("an inline comment: %v", err)
	}
	c, err := LoadConfig(Sources{Env: []string{"GESTA_DRAIN_TIMEOUT=\"2s\"\r", "GESTA_INSECURE=true\r"}})
	if err != nil || c.DrainTimeout.String() != "2s" || !c.Insecure {
		t.Errorf("%+v, %v", c, err)
	}
}

// A directory that an earlier version created under a literal name is still used.
func TestExistingLiteralPathIsUsed(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"d\r", "~", "$HOME"} {
		if err := os.Mkdir(name, 0o700); err != nil {
			t.Skip(err) // not every file system allows these names
		}
		if c, err := LoadConfig(Sources{Env: []string{"GESTA_DATA=" + name}}); err != nil || c.Data != name {
			t.Errorf("%q became %q, %v", name, c.Data, err)
		}
	}
}

func TestServiceLinkVariablesAreIgnored(t *testing.T) {
	links := []string{
		"GESTA_SERVICE_HOST=10.96.0.7", "GESTA_SERVICE_PORT=7070", "GESTA_SERVICE_PORT_GRPC=7070", "GESTA_PORT=tcp://10.96.0.7:7070",
		"GESTA_PORT_7070_TCP=tcp://10.96.0.7:7070", "GESTA_PORT_7070_TCP_PROTO=tcp", "GESTA_PORT_7070_TCP_PORT=7070",
		"GESTA_PORT_7070_TCP_ADDR=10.96.0.7", "GESTA_HTTP_SERVICE_HOST=10.96.0.8", "GESTA_HTTP_PORT=udp://10.96.0.8:7080", "GESTA_HTTP_PORT_53_UDP_PORT=53",
	}
	if c, err := LoadConfig(Sources{Env: links}); err != nil || c != DefaultConfig() {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestUnknownVariablesAreIgnoredWithWarning(t *testing.T) {
	for _, name := range strings.Fields(`PORT HTTP_PORT SERVICE URL HOST VERSION HOME USER PASSWORD TOPIC NAME IMAGE DEBUG API_KEY
		CLIENT_CERT CLIENT_KEY GRPC_ADDR HTTP_URL TIMEOUT ENDPOINT ADMIN_TOKEN TEST_LOG LOG_FILE DB`) {
		c, err := LoadConfig(Sources{Env: []string{"GESTA_" + name + "=7070"}})
		if err != nil || strings.TrimSpace(c.unknownEnv) != "GESTA_"+name {
			t.Errorf("%s: warns about %q, error %v", name, c.unknownEnv, err)
		}
	}
	for _, name := range otherEnv {
		if c, err := LoadConfig(Sources{Env: []string{name + "=x"}}); err != nil || c != DefaultConfig() {
			t.Errorf("%s: warns about %q, error %v", name, c.unknownEnv, err)
		}
	}
}

func TestMisspelledVariablesAreRejected(t *testing.T) {
	for name, want := range map[string]string{
		"DATA_DIR": "DATA", "TLS_CERT_FILE": "TLS_CERT", "LOGLEVEL": "LOG_LEVEL", "log_level": "LOG_LEVEL", "CONFIG_FILE": "CONFIG",
		"EVENT_BYTES": "LIMITS_EVENT_BYTES", "INTIAL_ACESS": "INITIAL_ACCESS", "UNSECURE": "INSECURE",
	} {
		_, err := LoadConfig(Sources{Env: []string{"GESTA_" + name + "=x"}})
		if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "did you mean GESTA_"+want+"?") {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, env := range envNames() {
		i := len(env) - 2
		for _, typo := range []string{env[:i] + env[i+1:], env[:i+1] + env[i:], env[:i] + env[i+1:] + env[i:i+1]} {
			if misspelledEnv(typo) == "" {
				t.Errorf("%s is not recognized as a typo of %s", typo, env)
			}
		}
	}
}

// A wrong path does not cause a huge file to be read into memory.
func TestConfigFileSizeLimit(t *testing.T) {
	const endless = "/dev/zero"
	if !userinput.PathExists(endless) {
		t.Skip("requires /dev/zero")
	}
	cert, key := certificate(t)
	for name, c := range map[string]Config{
		"webhooks":    {Webhooks: endless},
		"certificate": {TLSCert: endless, TLSKey: key},
		"key":         {TLSCert: cert, TLSKey: endless},
		"authority":   {TLSCert: cert, TLSKey: key, Cluster: ClusterConfig{PeerCA: endless}},
	} {
		_, err := c.readKeys()
		if c.Webhooks != "" {
			_, err = c.readWebhooks()
		}
		if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "exceeds the maximum size") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := LoadConfig(Sources{File: endless}); errs.CodeOf(err) != errs.Invalid {
		t.Error(err)
	}
}
