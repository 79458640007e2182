//go:build unix

package sdk

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

const openAPIGenerator = "org.openapitools:openapi-generator-cli:7.27.0"

// TestGeneratedJavaClient generates clients from a node's OpenAPI description, and uses them on that node.
func TestGeneratedJavaClient(t *testing.T) {
	testkit.Long(t, "generates and compiles Java clients")
	testbin.Need(t, "mvn", "javac")
	t.Setenv("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dfile.encoding=UTF-8")
	tools := t.TempDir()
	run(t, exec.Command("mvn", "-q", "-B", "dependency:copy", "-Dartifact="+openAPIGenerator,
		"-Dmdep.stripVersion", "-DoutputDirectory="+tools))
	t.Setenv("GESTA_WEBHOOKS", startNoteHandler(t))

	// By default, a client rejects whatever the description lacks. The other options are those of the guide.
	for file, options := range map[string][]string{
		"openapi.json": nil,
		"openapi.yaml": {"-p", "disallowAdditionalPropertiesIfNotPresent=false,enumUnknownDefaultCase=true"},
	} {
		t.Run(file, func(t *testing.T) {
			_, address := startServer(t)
			url := "http://" + address
			project := sdk{dir: t.TempDir()}
			generate := []string{"java", "-jar", tools + "/openapi-generator-cli.jar", "generate", "-g", "java", "-i", url + "/" + file}
			run(t, project.command(append(generate, options...)...))
			run(t, project.command("mvn", "-q", "-B", "dependency:copy-dependencies", "-DincludeScope=compile", "-DoutputDirectory=lib"))
			apis, err := filepath.Glob(project.dir + "/src/main/java/org/openapitools/client/api/*.java")
			if err != nil {
				t.Fatal(err)
			}
			compile := []string{"javac", "-parameters", "-cp", "lib/*", "-sourcepath", "src/main/java", "-d", "classes"}
			run(t, project.command(slices.Concat(compile, apis, []string{root + "/test/sdk/testdata/GeneratedClient.java"})...))
			program := []string{"java", "-cp", "classes:lib/*", "GeneratedClient", url}
			run(t, project.command(append(program, plainOperations(t, url)...)...))
		})
	}
}

// plainOperations returns the GET operations that succeed without arguments, as CLASS.METHOD.
func plainOperations(t *testing.T, url string) (operations []string) {
	get := func(path string) *http.Response {
		response, err := http.Get(url + path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { response.Body.Close() })
		return response
	}
	var document struct {
		Paths map[string]struct {
			Get struct {
				OperationID string
				Tags        []string
			}
		}
	}
	if err := json.NewDecoder(get("/openapi.json").Body).Decode(&document); err != nil {
		t.Fatal(err)
	}
	for path, item := range document.Paths {
		if item.Get.OperationID == "" || strings.Contains(path, "{") || get(path).StatusCode != http.StatusOK {
			continue
		}
		tag := item.Get.Tags[0]
		operations = append(operations, strings.ToUpper(tag[:1])+tag[1:]+"Api."+item.Get.OperationID)
	}
	if len(operations) < 10 {
		t.Fatalf("found only the operations %v", operations)
	}
	return operations
}

// startNoteHandler starts an HTTP handler for the kind note, and returns the path of its configuration.
func startNoteHandler(t *testing.T) string {
	handler := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var task struct {
			Commands [1]struct {
				Name string
				Data json.RawMessage
			}
		}
		if err := json.NewDecoder(r.Body).Decode(&task); err != nil {
			t.Error(err)
		}
		w.Header().Set("Content-Type", "application/json")
		switch command := task.Commands[0]; command.Name {
		case "Echo":
			fmt.Fprintf(w, `{"decisions": [{"events": [{"type": "Echoed"}], "reply": {"data": %s}}]}`, command.Data)
		case "Reject":
			fmt.Fprint(w, `{"decisions": [{"reject": {"code": "no"}}]}`)
		default:
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	t.Cleanup(handler.Close)
	path := filepath.Join(t.TempDir(), "handlers.json")
	config := fmt.Appendf(nil, `{"handlers": [{"url": %q, "service": "notes", "kinds": [{"name": "note"}]}]}`, handler.URL)
	if err := os.WriteFile(path, config, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
