package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// guardedDirs are the directories under internal whose goroutines must not crash the node.
var guardedDirs = []string{
	"connector", "mirror", "source", "subscription",
	"action/timers", "constraint", "retention/ownership", "schema/registry",
}

// unguardedPrefixes name the files in guardedDirs that run no connector code: test support, and the server side of
// the consumer and peer protocols.
var unguardedPrefixes = []string{
	"connector/kafka/kafkatest/", "mirror/verify/", "subscription/sink/sqlsink/sqlsinktest/",
	"subscription/consumer/", "subscription/subscriptionadmin/server.go",
}

func TestConnectorGoroutinesAreGuarded(t *testing.T) {
	set, packages := token.NewFileSet(), map[string][]*ast.File{}
	for _, dir := range guardedDirs {
		err := filepath.WalkDir(filepath.Join("../../internal", dir), func(path string, _ fs.DirEntry, err error) error {
			exempt := func(prefix string) bool { return strings.HasPrefix(filepath.ToSlash(path), "../../internal/"+prefix) }
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") ||
				slices.ContainsFunc(unguardedPrefixes, exempt) {
				return err
			}
			file, err := parser.ParseFile(set, path, nil, parser.SkipObjectResolution)
			packages[filepath.Dir(path)] = append(packages[filepath.Dir(path)], file)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, files := range packages {
		for _, at := range unguardedGoroutines(files) {
			t.Errorf("%s: a panic in this goroutine would crash the node; use background.Go or `defer errs.Contain(ctx)`",
				set.Position(at))
		}
	}
}

func TestUnguardedGoroutinesAreFound(t *testing.T) {
	for statement, want := range map[string]int{
		"go work()":                                       1,
		"go other.Work()":                                 1,
		"go func() { work() }()":                          1,
		"group.Go(work)":                                  1,
		"time.AfterFunc(d, work)":                         1,
		"context.AfterFunc(ctx, c.Stop)":                  1,
		"go func() { work(); defer errs.Contain(ctx) }()": 1,
		"go func() { _ = errs.Guard(f); work() }()":       1,
		"go func() { defer close(c); defer errs.Recover(&err); work() }()": 0,
		"group.Go(func() { c <- errs.Guard(f) })":                          0,
		"go safe()":                0,
		"background.Go(ctx, work)": 0,
	} {
		source := "package p; func work() { f() }; func safe() { defer errs.Contain(ctx) }; func start() { " + statement + " }"
		file, err := parser.ParseFile(token.NewFileSet(), "", source, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(unguardedGoroutines([]*ast.File{file})); got != want {
			t.Errorf("%s: %d findings, want %d", statement, got, want)
		}
	}
}

// unguardedGoroutines returns the go statements, Go calls and AfterFunc calls of a package whose function is unguarded.
func unguardedGoroutines(files []*ast.File) (found []token.Pos) {
	bodies := map[string][]*ast.BlockStmt{}
	for _, file := range files {
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
				bodies[f.Name.Name] = append(bodies[f.Name.Name], f.Body)
			}
		}
	}
	check := func(f ast.Expr) {
		candidates := bodies[lastName(f)] // without type information, all functions of that name must be guarded
		if literal, ok := f.(*ast.FuncLit); ok {
			candidates = []*ast.BlockStmt{literal.Body}
		}
		if len(candidates) == 0 || slices.ContainsFunc(candidates, func(b *ast.BlockStmt) bool { return !guarded(b) }) {
			found = append(found, f.Pos())
		}
	}
	for _, file := range files {
		for n := range ast.Preorder(file) {
			switch n := n.(type) {
			case *ast.GoStmt:
				check(n.Call.Fun)
			case *ast.CallExpr:
				if types.ExprString(n.Fun) == "background.Go" {
					continue
				}
				if name := lastName(n.Fun); len(n.Args) > 0 && (name == "Go" || name == "AfterFunc") {
					check(n.Args[len(n.Args)-1])
				}
			}
		}
	}
	return found
}

// guarded reports whether a function defers a guard before it does any work, or does its work in one guarded call.
func guarded(body *ast.BlockStmt) bool {
	for i, statement := range body.List {
		if d, ok := statement.(*ast.DeferStmt); ok {
			if name := types.ExprString(d.Call.Fun); name == "errs.Contain" || name == "errs.Recover" {
				return true
			}
			continue
		}
		for n := range ast.Preorder(statement) {
			if call, ok := n.(*ast.CallExpr); ok {
				if name := types.ExprString(call.Fun); lastName(call.Fun) == "Guard" || strings.HasSuffix(name, "supervisor.Run") {
					return i == len(body.List)-1
				}
			}
		}
		break
	}
	return false
}

// lastName returns the identifier or the selected name of an expression, or "".
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}
