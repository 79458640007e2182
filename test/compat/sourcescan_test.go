package compat

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// sourceTree is the parsed source of the packages of this module that are linked into the binary.
type sourceTree struct {
	files    *token.FileSet
	packages []*sourcePackage
	importer types.Importer
}

type sourcePackage struct {
	ImportPath, Dir, Export string
	GoFiles, Imports        []string

	syntax []*ast.File
}

// loadSource parses the module in dir. The types of imported packages come from the build cache.
func loadSource(t *testing.T, dir string) *sourceTree {
	t.Helper()
	list := exec.CommandContext(t.Context(), "go", "list", "-trimpath", "-export", "-deps",
		"-json=ImportPath,Dir,Export,GoFiles,Imports", "./cmd/gesta")
	list.Dir, list.Stderr = dir, os.Stderr
	out, err := list.Output()
	must(t, err)
	tree, exports := &sourceTree{files: token.NewFileSet()}, map[string]string{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		p := &sourcePackage{}
		must(t, d.Decode(p))
		exports[p.ImportPath] = p.Export
		if !strings.HasPrefix(p.ImportPath, module) {
			continue
		}
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(tree.files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			must(t, err)
			p.syntax = append(p.syntax, file)
		}
		tree.packages = append(tree.packages, p)
	}
	tree.importer = importer.ForCompiler(tree.files, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	return tree
}

// typeCheck returns the types of the package's expressions.
func (s *sourceTree) typeCheck(t *testing.T, p *sourcePackage) *types.Info {
	t.Helper()
	info := &types.Info{
		Types:     map[ast.Expr]types.TypeAndValue{},
		Defs:      map[*ast.Ident]types.Object{},
		Uses:      map[*ast.Ident]types.Object{},
		Instances: map[*ast.Ident]types.Instance{},
	}
	_, err := (&types.Config{Importer: s.importer}).Check(p.ImportPath, s.files, p.syntax, info)
	must(t, err)
	return info
}
