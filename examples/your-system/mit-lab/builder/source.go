package main

// This file reads and edits one Go file of a lab.

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"sort"
	"strings"
)

type source struct {
	path, text string
	tree       *ast.File
	file       *token.File
	edits      []edit
}

type edit struct {
	from, to int
	text     string
}

func readSource(path string) (*source, error) {
	bytes, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	// A byte order mark is allowed only at the beginning, where the copy has another line.
	text, files := strings.TrimPrefix(string(bytes), "\ufeff"), token.NewFileSet()
	tree, err := parser.ParseFile(files, path, text, 0)
	if err != nil {
		return nil, err
	}
	return &source{path: path, text: text, tree: tree, file: files.File(tree.Pos())}, nil
}

func (s *source) replace(from, to token.Pos, text string) {
	s.edits = append(s.edits, edit{s.file.Offset(from), s.file.Offset(to), text})
}

// edited returns the text of the copy. No edit moves a line, so errors and panics can name the student's own file and line.
func (s *source) edited() string {
	sort.Slice(s.edits, func(a, b int) bool { return s.edits[a].from < s.edits[b].from })
	text, done := "//line "+s.path+":1\n", 0
	for _, each := range s.edits {
		text += s.text[done:each.from] + each.text
		done = each.to
	}
	return text + s.text[done:]
}

// functions returns the methods of a type, or for "" the plain functions.
func (s *source) functions(receiver string) []*ast.FuncDecl {
	var found []*ast.FuncDecl
	for _, declaration := range s.tree.Decls {
		if function, ok := declaration.(*ast.FuncDecl); ok && function.Body != nil && receiverOf(function) == receiver {
			found = append(found, function)
		}
	}
	return found
}

func receiverOf(function *ast.FuncDecl) string {
	if function.Recv.NumFields() == 0 {
		return ""
	}
	return strings.TrimPrefix(types.ExprString(function.Recv.List[0].Type), "*")
}

func (s *source) declares(name string) bool {
	for _, function := range s.functions("") {
		if function.Name.Name == name {
			return true
		}
	}
	return false
}

// reportSaves makes the Persister's saving methods call the adapter, after they have released their lock.
func (s *source) reportSaves() {
	for _, method := range s.functions("Persister") {
		if method.Name.IsExported() && (strings.HasPrefix(method.Name.Name, "Save") || assignsField(method)) {
			s.replace(method.Body.Lbrace, method.Body.Lbrace+1, "{ defer TelegraftAfterSave();")
		}
	}
}

func assignsField(method *ast.FuncDecl) bool {
	names, assigns := method.Recv.List[0].Names, false
	ast.Inspect(method.Body, func(node ast.Node) bool {
		if assignment, ok := node.(*ast.AssignStmt); ok && len(names) > 0 {
			for _, target := range assignment.Lhs {
				assigns = assigns || strings.HasPrefix(types.ExprString(target), names[0].Name+".")
			}
		}
		return true
	})
	return assigns
}

// hasSnapshots reports whether the Raft can take a snapshot, send it, and pass it to the service.
func hasSnapshots(sources []*source) bool {
	takes, installs, delivers := false, false, false
	for _, s := range sources {
		delivers = delivers || !s.belongsToTester() && strings.Contains(s.text, "SnapshotValid")
		for _, method := range s.functions("Raft") {
			parameters := method.Type.Params
			if !method.Name.IsExported() || parameters.NumFields() != 2 || len(method.Body.List) == 0 {
				continue
			}
			signature := types.ExprString(method.Type)
			if method.Name.Name == "Snapshot" {
				takes = strings.Contains(signature, " int, ") && strings.Contains(signature, "[]byte")
			} else if _, hasReply := parameters.List[len(parameters.List)-1].Type.(*ast.StarExpr); hasReply {
				installs = installs || strings.Contains(strings.ToLower(method.Name.Name+signature), "snap")
			}
		}
	}
	return takes && installs && delivers
}
