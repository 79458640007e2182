//go:build unix

package sdk

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// oldestGRPC is the oldest version that docs/reference/java.md allows.
const oldestGRPC = "1.62.2"

// javaHost describes the dependencies of an existing application.
type javaHost struct {
	name, boot string
	// grpc is the version of the grpc-bom that the application imports, if any.
	grpc string
	// ownNetty replaces grpc-netty-shaded with grpc-netty, on the Netty that Spring Boot manages.
	ownNetty bool
}

var javaHosts = []javaHost{
	{name: "boot 3", boot: "3.5.16"},
	{name: "boot 3 with the oldest grpc", boot: "3.5.16", grpc: oldestGRPC},
	{name: "boot 3 with its own netty", boot: "3.5.16", grpc: "1.85.1", ownNetty: true}, // 1.86 fails on Boot 3's Netty
	{name: "boot 4", boot: "4.2.1"},
}

// TestJavaHosts runs the tests of the example, and of its health endpoint, under each host's dependency management.
func TestJavaHosts(t *testing.T) {
	testkit.Long(t, "downloads and runs several versions of Spring Boot and gRPC")
	testbin.InstallSDK(t, "java", t.TempDir())
	for _, host := range javaHosts {
		t.Run(host.name, func(t *testing.T) {
			project := copyProject(t, "examples/java")
			copyFiles(t, filepath.Join(project.dir, "src/test/java/bank"), "test/sdk/testdata/boot/HostTest.java")
			host.editPOM(t, filepath.Join(project.dir, "pom.xml"))
			run(t, project.maven(t, "test", "-Dexpected.boot="+host.boot, "-Dexpected.transport="+host.transport()))
			if _, err := os.Stat(project.dir + "/target/surefire-reports/bank.HostTest.txt"); err != nil {
				t.Errorf("HostTest did not run: %v", err)
			}
		})
	}
}

// transport returns the start of the name of the only gRPC transport that the application must have.
func (h javaHost) transport() string {
	if h.ownNetty {
		return "grpc-netty-" + h.grpc
	}
	return "grpc-netty-shaded-" + h.grpc
}

const (
	grpcBOM = `<dependencyManagement><dependencies><dependency>
		<groupId>io.grpc</groupId><artifactId>grpc-bom</artifactId><version>%s</version>
		<type>pom</type><scope>import</scope>
		</dependency></dependencies></dependencyManagement>`
	grpcNetty     = `<dependency><groupId>io.grpc</groupId><artifactId>grpc-netty</artifactId></dependency>`
	withoutShaded = `<exclusions><exclusion>
		<groupId>io.grpc</groupId><artifactId>grpc-netty-shaded</artifactId>
		</exclusion></exclusions>`
)

var parentVersion = regexp.MustCompile(`(starter-parent</artifactId>\s*<version>)[^<]+`)

func (h javaHost) editPOM(t *testing.T, file string) {
	original, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	pom := parentVersion.ReplaceAllString(string(original), "${1}"+h.boot)
	insert := func(after, text string) { pom = strings.ReplaceAll(pom, after, after+text) }
	if strings.HasPrefix(h.boot, "3.") {
		pom = strings.ReplaceAll(pom, "starter-webmvc", "starter-web")
	}
	if h.ownNetty {
		insert("<dependencies>", grpcNetty)
		insert("<version>${gesta.version}</version>", withoutShaded)
	}
	if h.grpc != "" {
		insert("</properties>", fmt.Sprintf(grpcBOM, h.grpc))
	}
	if err := os.WriteFile(file, []byte(pom), 0o644); err != nil {
		t.Fatal(err)
	}
}
