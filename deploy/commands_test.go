package deploy

import (
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/strvals"
	core "k8s.io/api/core/v1"
)

// TestDocumentedCommands checks that the documented Helm commands work in sequence, for a release named gesta in the
// namespace prod.
func TestDocumentedCommands(t *testing.T) {
	page, err := os.ReadFile("../docs/operations/kubernetes.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(string(page), "\\\n", " ")
	values, ran := map[string]any{}, 0
	for _, command := range regexp.MustCompile(`(?m)^helm (?:install|upgrade) .*$`).FindAllString(text, -1) {
		if !strings.Contains(command, "--reuse-values") {
			values = map[string]any{}
		}
		for _, set := range regexp.MustCompile(`--set '?([^\s']+)`).FindAllStringSubmatch(command, -1) {
			if err := strvals.ParseInto(set[1], values); err != nil {
				t.Fatalf("%s: %v", command, err)
			}
		}
		if err := util.ValidateAgainstSchema(loadChart(t), values); err != nil {
			t.Errorf("%s: %v", command, err)
			continue
		}
		all, _ := renderObjects(t, maps.Clone(values))
		if _, c := node(t, all); c.Image != "registry.example.com/gesta:1" {
			t.Errorf("%s: the image is %s", command, c.Image)
		}
		ran++
	}
	if ran < 5 {
		t.Errorf("only %d commands were run", ran)
	}
}

// TestTags checks that an image tag may be a number, since --set and YAML parse digits as one.
func TestTags(t *testing.T) {
	for tag, want := range map[string]string{"20261224": "20261224", "'1.10'": "1.10", "v2": "v2"} {
		all, _ := renderObjects(t, parseValues(t, "insecure: true\nimage: {tag: "+tag+"}"))
		if _, c := node(t, all); c.Image != "gesta:"+want {
			t.Errorf("%s: %s", tag, c.Image)
		}
		if pod := get[*core.Pod](t, all, "Pod "+name+"-status"); pod.Spec.Containers[0].Image != "gesta:"+want {
			t.Errorf("%s: the test pod uses a different image", tag)
		}
	}
	if _, err := render(t, parseValues(t, "insecure: true\nimage: {tag: 1.10}")); err == nil {
		t.Error("the unquoted tag 1.10 was accepted, although YAML parses it as 1.1")
	}
}

func TestTestPodUsesPullSecrets(t *testing.T) {
	all, _ := renderObjects(t, parseValues(t, "insecure: true\nimage: {pullSecrets: [registry]}"))
	secrets := get[*core.Pod](t, all, "Pod "+name+"-status").Spec.ImagePullSecrets
	if len(secrets) != 1 || secrets[0].Name != "registry" {
		t.Errorf("the test pod's pull secrets are %v", secrets)
	}
}
