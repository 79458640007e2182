package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestLogAttributesAvoidBuiltInKeys fails if an attribute would duplicate a key that slog writes on every line.
func TestLogAttributesAvoidBuiltInKeys(t *testing.T) {
	methods := []string{"Debug", "Info", "Warn", "Error", "DebugContext", "InfoContext", "WarnContext", "ErrorContext", "Log", "With"}
	files := token.NewFileSet()
	err := filepath.WalkDir("../../internal", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for n := range ast.Preorder(file) {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) < 2 {
				continue
			}
			if method, ok := call.Fun.(*ast.SelectorExpr); !ok || !slices.Contains(methods, method.Sel.Name) {
				continue
			}
			for i := len(call.Args) - 2; i >= 0; i -= 2 {
				if key, ok := call.Args[i].(*ast.BasicLit); ok && slices.Contains([]string{`"time"`, `"level"`, `"msg"`}, key.Value) {
					t.Errorf("%s: log attribute %s duplicates a built-in key", files.Position(key.Pos()), key.Value)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
