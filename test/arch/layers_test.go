package arch

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEveryDirectoryIsALayer(t *testing.T) {
	found := map[string]bool{}
	forEachSource(t, func(s source) { found[directoryOf(s.pkg())] = true })
	delete(found, "")
	want := slices.Sorted(maps.Keys(found))
	if got := slices.Sorted(slices.Values(layers)); !slices.Equal(got, want) {
		t.Errorf("layers.go lists\n%v, but internal/ has\n%v", got, want)
	}
}

// TestPackageMap checks that ARCHITECTURE.md lists the directories in the enforced order.
func TestPackageMap(t *testing.T) {
	text, err := os.ReadFile("../../ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), " Package map")
	section, _, _ = strings.Cut(section, "\n## ")
	var got []string
	for _, names := range regexp.MustCompile(`(?m)^(\w+/ +)+`).FindAllString(section, -1) {
		got = append(got, strings.Fields(strings.ReplaceAll(names, "/", ""))...)
	}
	if !slices.Equal(got, layers) {
		t.Errorf("the package map lists\n%v, but layers.go has\n%v", got, layers)
	}
}

// TestMapNamesExistingFiles checks the paths in ARCHITECTURE.md, which are under internal/ unless they start with /.
func TestMapNamesExistingFiles(t *testing.T) {
	text, err := os.ReadFile("../../ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile("`(/?)(\\w+/[\\w/]+\\.go)`").FindAllStringSubmatch(string(text), -1) {
		dir := "../../internal/"
		if match[1] == "/" {
			dir = "../../"
		}
		if _, err := os.Stat(dir + match[2]); err != nil {
			t.Errorf("ARCHITECTURE.md names %s: %v", match[0], err)
		}
	}
}

func TestPointsUp(t *testing.T) {
	for _, c := range []struct {
		from, to string
		allowed  bool
	}{
		{"internal/mirror/mysql", "internal/subscription", true},
		{"internal/subscription/lane", "internal/mirror/verify", false},
		{"internal/cluster/meta", "internal/cluster", true},
		{"internal/authz", "internal/auth/authn", false},
		{"internal/base/cost", "api/jsonscan", true},
		{"cmd/gesta", "internal/cli", true},
		{"internal/gateway", "client", false},
		{"test/testkit", "internal/event", false},
	} {
		if pointsUp(c.from, c.to) == c.allowed {
			t.Errorf("%s → %s: want allowed = %t", c.from, c.to, c.allowed)
		}
	}
}
