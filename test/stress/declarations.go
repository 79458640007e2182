package main

import (
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// declaration is a top-level declaration of a test file.
type declaration struct {
	names  []string
	uses   []string // every identifier in it
	code   string   // without comments and blank lines
	isTest bool
}

func parseDeclarations(name, source string) (all []declaration, err error) {
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, node := range file.Decls {
		var code strings.Builder
		if err := format.Node(&code, token.NewFileSet(), node); err != nil { // an empty file set discards the layout
			return nil, err
		}
		d := declaration{names: declaredNames(node), code: code.String()}
		for child := range ast.Preorder(node) {
			if identifier, ok := child.(*ast.Ident); ok && identifier.Name != "_" {
				d.uses = append(d.uses, identifier.Name)
			}
		}
		if function, ok := node.(*ast.FuncDecl); ok && function.Recv == nil {
			d.isTest = testName.MatchString(function.Name.Name) && function.Name.Name != "TestMain"
		}
		all = append(all, d)
	}
	return all, nil
}

func declaredNames(node ast.Decl) (names []string) {
	if function, ok := node.(*ast.FuncDecl); ok {
		names = []string{function.Name.Name}
		if function.Recv == nil || !function.Name.IsExported() {
			return names
		}
		// The code under test may call the method through an interface, so it is part of its type.
		for child := range ast.Preorder(function.Recv.List[0].Type) {
			if identifier, ok := child.(*ast.Ident); ok {
				return append(names, identifier.Name)
			}
		}
	}
	for _, spec := range node.(*ast.GenDecl).Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			names = append(names, spec.Name.Name)
		case *ast.ValueSpec:
			for _, name := range spec.Names {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

// affectedTests returns the tests whose code has changed, or that use a changed declaration, directly or not. If
// dataChanged is set, every declaration that mentions testdata counts as changed. Names are matched without their scopes,
// so the result can include too many tests.
func affectedTests(before, after []declaration, dataChanged bool) (tests []string) {
	unchanged := map[string]bool{}
	for _, d := range before {
		unchanged[d.code] = !dataChanged || !strings.Contains(d.code, "testdata")
	}
	users := map[string][]string{}
	var queue []string
	for _, d := range after {
		for _, used := range d.uses {
			users[used] = append(users[used], d.names...)
		}
		if !unchanged[d.code] {
			queue = append(queue, d.names...)
		}
	}
	affected := map[string]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		if name := queue[0]; !affected[name] {
			affected[name] = true
			queue = append(queue, users[name]...)
		}
	}
	for _, d := range after {
		if d.isTest && (affected[d.names[0]] || affected["TestMain"]) {
			tests = append(tests, d.names[0])
		}
	}
	slices.Sort(tests)
	return tests
}
