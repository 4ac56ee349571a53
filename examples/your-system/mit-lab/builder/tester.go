package main

// This file leaves the course's tester out, because that needs the simulated network and libraries from the internet.
// Students also put their own helpers into its files, so whatever the Raft uses stays.

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"strings"
)

// testerFiles has the tester's files in the Raft's package, each with a word that tells it from a student's file of that name.
var testerFiles = map[string]string{
	"config.go": `"testing"`,
	"test.go":   `"testing"`,
	"server.go": "rfsrv",
	"proxy.go":  "TesterProxy",
}

func (s *source) belongsToTester() bool {
	if s.tree.Name.Name == "tester" {
		return len(s.functions("Persister")) == 0
	}
	word, isNamedSo := testerFiles[filepath.Base(s.path)]
	return isNamedSo && strings.Contains(s.text, word) && !s.declares("Make")
}

// trimTester removes all that the other files of a package do not use from the tester's files.
func trimTester(sources []*source) {
	used := map[string]bool{"Raft": true}
	var testers []*source
	for _, s := range sources {
		if s.belongsToTester() {
			testers = append(testers, s)
		} else {
			s.noteNames(s.tree, used)
		}
	}
	for known := 0; known < len(used); {
		known = len(used)
		for _, s := range testers {
			for _, declaration := range s.tree.Decls {
				if isUsed(declaration, used) {
					s.noteNames(declaration, used)
				}
			}
		}
	}
	for _, s := range testers {
		s.trim(used)
	}
}

// noteNames adds the names that a node takes from its package or from the imports.
func (s *source) noteNames(node ast.Node, names map[string]bool) {
	ast.Inspect(node, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.SelectorExpr:
			s.noteNames(node.X, names)
			return false
		case *ast.Ident:
			if node.Obj == nil || node.Obj == s.tree.Scope.Lookup(node.Name) {
				names[node.Name] = true
			}
		}
		return true
	})
}

// isUsed counts all constants as used, because other packages may need them.
func isUsed(declaration ast.Decl, used map[string]bool) bool {
	if function, ok := declaration.(*ast.FuncDecl); ok {
		return used[receiverOf(function)] || function.Recv == nil && used[function.Name.Name]
	}
	group := declaration.(*ast.GenDecl)
	isNamed := group.Tok == token.CONST
	for _, spec := range group.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			isNamed = isNamed || used[spec.Name.Name]
		case *ast.ValueSpec:
			for _, name := range spec.Names {
				isNamed = isNamed || name.Name != "_" && used[name.Name]
			}
		}
	}
	return isNamed
}

func (s *source) trim(used map[string]bool) {
	needed := map[string]bool{}
	for _, declaration := range s.tree.Decls {
		if isUsed(declaration, used) {
			s.noteNames(declaration, needed)
		} else if group, ok := declaration.(*ast.GenDecl); !ok || group.Tok != token.IMPORT {
			lines := s.file.Line(declaration.End()) - s.file.Line(declaration.Pos())
			s.replace(declaration.Pos(), declaration.End(), annotationStub(declaration)+strings.Repeat("\n", lines))
		}
	}
	var imports []*ast.ImportSpec
	for _, spec := range s.tree.Imports {
		name := path.Base(strings.Trim(spec.Path.Value, "\"`"))
		if spec.Name != nil {
			name = spec.Name.Name
		}
		if needed[name] {
			imports = append(imports, spec)
		} else {
			s.replace(spec.Pos(), spec.End(), `_ "errors"`)
		}
	}
	s.tree.Imports = imports
}

// annotationStub returns a function that does nothing, if the declaration is one of the tester's annotations.
func annotationStub(declaration ast.Decl) string {
	function, ok := declaration.(*ast.FuncDecl)
	if !ok || function.Recv != nil || !strings.Contains(function.Name.Name, "Annotat") {
		return ""
	}
	if function.Type.Results.NumFields() == 0 {
		return fmt.Sprintf("func %s(...interface{}) {}", function.Name)
	}
	if result := types.ExprString(function.Type.Results.List[0].Type); types.Universe.Lookup(result) != nil {
		return fmt.Sprintf("func %s(...interface{}) (zero %s) { return }", function.Name, result)
	}
	return ""
}
