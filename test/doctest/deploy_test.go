//go:build unix

package doctest

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// alert is one rule of alerts.yaml.
type alert struct {
	Alert, Expr, For    string
	Labels, Annotations map[string]string
}

func alerts(t *testing.T) []alert {
	t.Helper()
	var file struct {
		Groups []struct {
			Name  string
			Rules []alert
		}
	}
	d := yaml.NewDecoder(strings.NewReader(readFile(t, "deploy/prometheus/alerts.yaml")))
	d.KnownFields(true)
	if err := d.Decode(&file); err != nil {
		t.Fatal(err)
	}
	var all []alert
	for _, g := range file.Groups {
		all = append(all, g.Rules...)
	}
	if len(all) == 0 {
		t.Fatal("there is no alert")
	}
	return all
}

// dashboard holds the parts of gesta.json that the tests check.
type dashboard struct {
	Panels []struct {
		ID      int
		Title   string
		Type    string
		Targets []struct{ Expr string }
	}
}

func readDashboard(t *testing.T) dashboard {
	t.Helper()
	var d dashboard
	if err := json.Unmarshal([]byte(readFile(t, "deploy/grafana/gesta.json")), &d); err != nil {
		t.Fatal(err)
	}
	if len(d.Panels) == 0 {
		t.Fatal("the dashboard is empty")
	}
	return d
}

// promQueries returns the Prometheus expressions in deploy/ and in the documentation, keyed by location.
func promQueries(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, a := range alerts(t) {
		all["alert "+a.Alert] = a.Expr
	}
	for _, p := range readDashboard(t).Panels {
		for _, target := range p.Targets {
			all["panel "+p.Title+": "+target.Expr] = target.Expr
		}
	}
	for _, p := range pages(t, "docs/operations", "docs/guides", "docs/concepts", "docs/migration") {
		for _, m := range quoted.FindAllString(p.text, -1) {
			all[p.name+": "+m] = m
		}
	}
	return all
}

var metric = regexp.MustCompile(`\b(gesta|go|process)_[a-z0-9_]+\b`)

// TestMetricsExist checks that nodes export every metric that is queried.
func TestMetricsExist(t *testing.T) {
	shown := exportedMetrics(t)
	found := 0
	for where, expr := range promQueries(t) {
		for _, name := range metric.FindAllString(expr, -1) {
			// A page may refer to a histogram by its base name, but an expression must use one of its series.
			if found++; !shown[name] && !(strings.HasPrefix(where, "docs/") && shown[name+"_bucket"]) {
				t.Errorf("%s: no node exports the metric %s", where, name)
			}
		}
	}
	if found < 50 {
		t.Errorf("only %d metrics were checked", found)
	}
}

// exportedMetrics returns the metric names that a three-node cluster exports. A single node has no peer metrics.
func exportedMetrics(t *testing.T) map[string]bool {
	t.Helper()
	s := newSession(t, build(t))
	if err := s.startDev("gesta dev --nodes 3"); err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for i := range 3 {
		// two nodes forward the append
		if err := s.run(step{command: "gesta append a/1 T '{}' --addr 127.0.0.1:" + strconv.Itoa(7070+i)}); err != nil {
			t.Fatal(err)
		}
	}
	declaration := filepath.Join(t.TempDir(), "backup.yaml")
	if err := os.WriteFile(declaration, []byte("{kind: backup, name: local, to: {directory: "+strconv.Quote(t.TempDir())+"}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	// The restore point makes a time restorable.
	for _, command := range []string{"gesta apply " + declaration, "gesta backup create first"} {
		if err := s.run(step{command: command + " --timeout 2m --addr 127.0.0.1:7070"}); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 3 {
		for _, m := range regexp.MustCompile(`(?m)^(\w+)`).FindAllString(metricsOf(t, portAt(s.http, i)), -1) {
			names[m] = true
		}
	}
	return names
}

func metricsOf(t *testing.T, port string) string {
	t.Helper()
	response, err := http.Get("http://127.0.0.1:" + port + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestMetricsAreDocumented checks that the reference page lists every Gesta metric that is queried.
func TestMetricsAreDocumented(t *testing.T) {
	page := readFile(t, "docs/reference/metrics.md")
	for where, expr := range promQueries(t) {
		for _, name := range metric.FindAllString(expr, -1) {
			plain := regexp.MustCompile(`_(bucket|sum|count)$`).ReplaceAllString(name, "")
			if strings.HasPrefix(name, "gesta_") && !strings.Contains(page, "`"+name+"`") && !strings.Contains(page, "`"+plain+"`") {
				t.Errorf("%s: %s is not in docs/reference/metrics.md", where, name)
			}
		}
	}
}

// TestAlertsHaveRunbooks checks that every alert has a severity, a description and a link to the runbook.
func TestAlertsHaveRunbooks(t *testing.T) {
	runbook := readPage(t, "docs/operations/runbook.md")
	named := map[string]bool{}
	for _, a := range alerts(t) {
		named[a.Alert] = true
		if s := a.Labels["severity"]; s != "page" && s != "ticket" {
			t.Errorf("%s: the severity is %q", a.Alert, s)
		}
		if a.Annotations["summary"] == "" || a.Annotations["description"] == "" || a.For == "" {
			t.Errorf("%s lacks a summary, a description or a duration", a.Alert)
		}
		_, fragment, _ := strings.Cut(a.Annotations["runbook_url"], "docs/operations/runbook.md#")
		if fragment == "{{ $labels.code }}" { // every code has an entry
			continue
		}
		if !runbook.anchors()[fragment] {
			t.Errorf("%s: the runbook has no entry %q", a.Alert, fragment)
		}
	}
	for _, m := range regexp.MustCompile(`\b(Gesta[A-Z]\w+)`).FindAllStringSubmatch(runbook.text, -1) {
		if !named[m[1]] {
			t.Errorf("the runbook mentions %s, but there is no such alert", m[1])
		}
	}
}

func TestDashboardPanels(t *testing.T) {
	ids := map[int]bool{}
	for _, p := range readDashboard(t).Panels {
		if p.Title == "" || p.Type == "" || ids[p.ID] || p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("panel %d %q: needs a title, a type, a unique ID and a query", p.ID, p.Title)
		}
		ids[p.ID] = true
	}
}

// TestSystemdUnit checks that the systemd unit uses only flags that exist.
func TestSystemdUnit(t *testing.T) {
	unit := readFile(t, "deploy/systemd/gesta.service")
	start := regexp.MustCompile(`(?m)^ExecStart=/usr/local/bin/gesta (.*)$`).FindStringSubmatch(unit)
	if start == nil {
		t.Fatal("the unit does not start gesta")
	}
	help, err := exec.Command(filepath.Join(build(t), "gesta"), "serve", "--help").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range strings.Fields(start[1]) {
		if strings.HasPrefix(word, "--") && !bytes.Contains(help, []byte(word+"=")) {
			t.Errorf("gesta serve has no flag %s", word)
		}
	}
	if state := regexp.MustCompile(`(?m)^StateDirectory=(.*)$`).FindStringSubmatch(unit); state == nil || !strings.Contains(start[1], "--data /var/lib/"+state[1]) {
		t.Error("the data directory is not the unit's StateDirectory")
	}
}

// TestSystemdUnitWithTLS checks that the node is configured with the certificates that systemd loads.
func TestSystemdUnitWithTLS(t *testing.T) {
	text := readFile(t, "deploy/systemd/tls.conf")
	settings := readFile(t, "docs/reference/configuration.md")
	given := regexp.MustCompile(`(GESTA_\w+)=%d/(\S+)`).FindAllStringSubmatch(text, -1)
	for _, m := range given {
		if !strings.Contains(settings, "`"+m[1]+"`") || !strings.Contains(text, "\nLoadCredential="+m[2]+":/etc/gesta/"+m[2]+"\n") {
			t.Errorf("%s is not a setting, or %s is not loaded", m[1], m[2])
		}
	}
	if len(given) != 2 {
		t.Errorf("%d files are given", len(given))
	}
}
