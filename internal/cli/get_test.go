package cli

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/base/text/yamltext"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkExport checks that the YAML of each resource in a file is printable, and is read back as the same resource.
func checkExport(t *testing.T, text []byte) {
	t.Helper()
	all, err := resource.Read(resource.File{Text: text})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	for _, d := range all {
		var out bytes.Buffer
		if err := yamltext.WriteResource(&out, d.Kind, d.Name, d.Spec); err != nil {
			t.Fatal(err)
		}
		again, err := resource.Read(resource.File{Text: out.Bytes()})
		if err != nil || again[0].Name != d.Name || !bytes.Equal(again[0].Spec, d.Spec) {
			t.Fatalf("%s is not read back (%v) from:\n%s", d.Spec, err, &out)
		}
		if !usertext.IsVisible(strings.ReplaceAll(out.String(), "\n", "")) {
			t.Fatalf("the output has invisible characters: %q", &out)
		}
	}
}

func TestExportPreservesExamples(t *testing.T) {
	files, _ := filepath.Glob("../../examples/resources/*.yaml")
	if len(files) == 0 {
		t.Fatal("no examples found")
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		checkExport(t, text)
	}
}

func TestExportPreservesStrings(t *testing.T) {
	parts := []string{"a", " ", "\n", "\t", "\r", " - ", "<<", "#", ": ", "'", `"`, `\`, "null", "true", "007", "1e3", "~", "!", "---",
		"2026-01-02", "\x1b", "\x7f", "\u0085", "\u00a0", "\u200b", "\u202e", "\u2028", "\ufeff", "\U000e0001", "😀", "[", "*"}
	r := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		literal := `"`
		for range 1 + r.IntN(4) {
			for _, c := range parts[r.IntN(len(parts))] {
				literal += fmt.Sprintf(`\U%08x`, c)
			}
		}
		literal += `"`
		checkExport(t, fmt.Appendf(nil, `{kind: schema, name: "007", topic: a, type: A, versions: {0: {json: `+
			`{properties: {%s: {enum: [%[1]s, 1.50, 123456789012345678901234567890, null, false, {}, []], title: %[1]s}}}}}}`, literal))
	}
}

func TestExportAppliesToAnotherServer(t *testing.T) {
	issuer := httptest.NewServer(http.NotFoundHandler())
	defer issuer.Close()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"placed.json": `{"type": "object", "properties": {"total": {"$ref": "money.json"}}}`,
		"money.json":  `{"type": "number", "multipleOf": 0.01}`,
		"paid.proto":  `syntax = "proto3"; package shop; message Paid { string id = 1; }`,
		"all.yaml": `
{kind: topic, name: orders, keep: {age: 30d}}
---
{kind: topic, name: invoices, colocate: orders}
---
{kind: topic, name: credits, colocate: invoices}
---
{kind: subscription, name: hook, topic: orders, to: {http: {url: {secret: hook-url}, sign: {secret: hook-key}}}}
---
{kind: subscription, name: pickers, topic: orders, types: ["a - b"]}
---
{kind: source, name: sold, topic: sold, events: {topic: orders, split: data.items, data: '{"order": key}'}}
---
{kind: schema, name: placed, topic: orders, type: Placed, versions: {1: {json: "@placed.json"}}}
---
{kind: schema, name: paid, topic: orders, type: Paid, versions: {1: {proto: "@paid.proto", message: shop.Paid}}}
---
{kind: descriptors, name: orders, proto: "@paid.proto"}
---
{kind: view, name: totals, topic: orders, columns: {total: {value: data.total, type: decimal}, note: data.note}, indexes: [[total]]}
---
{kind: ownership, name: buyer, topics: [{topic: orders, owners: [data.buyer]}]}
---
{kind: audit, name: main, callers: [orders]}
---
{kind: topic, name: user, writers: handler}
---
{kind: unique, name: email, topic: user, where: state.active, value: "[state.tenant, state.email]"}
---
{kind: access, name: admins, subjects: ["token:ops"], actions: [admin]}
---
{kind: backup, name: offsite, to: {directory: '` + t.TempDir() + `'}, encryption: {key: {secret: backup-key}}}
---
{kind: issuer, name: login, issuer: "` + issuer.URL + `", audiences: [gesta]}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	from, to := testServer(t), testServer(t)
	mustRun(t, false, nil, "apply", "--force", filepath.Join(dir, "all.yaml"), "--addr", from)
	exported := mustRun(t, true, nil, "get", "-o", "yaml", "--addr", from).out
	for _, want := range resource.Kinds() {
		if !strings.Contains(exported, "kind: "+want+"\n") {
			t.Errorf("no %s in:\n%s", want, exported)
		}
	}
	if !strings.Contains(exported, "secret: hook-key\n") {
		t.Errorf("no reference to the secret in:\n%s", exported)
	}
	for addr, want := range map[string]string{from: "unchanged", to: "created"} {
		out := mustRun(t, false, strings.NewReader(exported), "apply", "--force", "-o", "json", "-", "--addr", addr).out
		if strings.Count(out, `"action":"`+want+`"`) != 17 {
			t.Errorf("want 17 resources to be %s, got %s", want, out)
		}
	}
	if again := mustRun(t, false, nil, "get", "-o", "yaml", "--addr", to).out; again != exported {
		t.Errorf("the second server has:\n%s\nthe first has:\n%s", again, exported)
	}
}
