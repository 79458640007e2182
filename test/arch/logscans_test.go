package arch

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// callersOfNext lists the files under internal that may call Next with a context, and why they do not use logscan.
var callersOfNext = map[string]string{
	"event/logscan/logscan.go": "implements the iterator",

	// Hot paths.
	"server/grpc/read.go":              "sends batches to a client",
	"server/http/page.go":              "fills a client's page",
	"server/http/streaming.go":         "sends batches to a client",
	"server/transport/remoteread.go":   "sends batches to another node",
	"compat/goethe/feed.go":            "lets a consumer pull events",
	"source/derived/follower.go":       "follows the input of a derived topic",
	"subscription/runner/logreader.go": "feeds a lane, within its memory budget",
	"view/query/position.go":           "takes a query's position from a single batch",
	"view/query/scan.go":               "lets SQLite pull rows",

	// Implementations of event.Reader, and their contract.
	"gateway/commitends.go":               "marks the ends of commits",
	"gateway/grants.go":                   "ends a read whose permission is revoked",
	"gateway/read.go":                     "measures reads",
	"gateway/gatewaytest/contract.go":     "tests readers",
	"router/partitions.go":                "merges the readers of several shards",
	"router/read.go":                      "passes the context to a predicate",
	"subscription/remotelog/remotelog.go": "filters a read",

	// Other types with such a method.
	"connector/kafka/detect.go":                  "reads Kafka",
	"connector/kafka/merge.go":                   "reads Kafka",
	"subscription/sink/kafka/checkpointtopic.go": "reads Kafka",
	"source/backed/writer/connector.go":          "reads a source's feed",
	"source/connection.go":                       "reads a source's feed",
}

func TestLogIsReadThroughLogscan(t *testing.T) {
	found := map[string]bool{}
	forEachSource(t, func(s source) {
		name, isInternal := strings.CutPrefix(s.name, "internal/")
		if !isInternal || s.test() {
			return
		}
		for _, call := range nextCalls(s.ast) {
			found[name] = true
			if callersOfNext[name] == "" {
				t.Errorf("%s: read the log with internal/event/logscan, or add a reason to callersOfNext", s.at(call.Pos()))
			}
		}
	})
	for name := range callersOfNext {
		if !found[name] {
			t.Errorf("%s does not call Next; remove it from callersOfNext", name)
		}
	}
}

// nextCalls returns the calls of Next with a context. Without type information, a context is a variable or field named
// ctx, or a variable that was assigned from one or from a function of package context.
func nextCalls(file *ast.File) (calls []*ast.CallExpr) {
	contexts := map[string]bool{"ctx": true}
	isContext := func(e ast.Expr) bool {
		return contexts[lastName(e)] || strings.HasPrefix(types.ExprString(e), "context.")
	}
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			if variable, ok := n.Lhs[0].(*ast.Ident); ok && isContext(n.Rhs[0]) {
				contexts[variable.Name] = true
			}
		case *ast.CallExpr:
			if lastName(n.Fun) == "Next" && len(n.Args) == 1 && isContext(n.Args[0]) {
				calls = append(calls, n)
			}
		}
	}
	return calls
}
