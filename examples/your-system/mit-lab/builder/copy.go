package main

// This file makes the module that is compiled: the adapter, and a copy of the packages that the Raft needs.

import (
	"fmt"
	"go/build"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// lastIndexFile is the name under which the compiler reports the user's line.
const lastIndexFile = "telegraft-last-index.go"

const mainFile = `package main

import (
	"lab/replica"
	persister %q
	raft %q
)

func main() {
	replica.Run(replica.Lab{
		Make:      raft.Make,
		LastIndex: raft.TelegraftLastIndex,
		Persister: persister.MakePersister(),
		AfterSave: &persister.TelegraftAfterSave,
	})
}
`

const lastIndexFunctions = `package %s

func TelegraftLastIndex(rf interface{}) int { return telegraftLastIndex(rf.(*Raft)) }

//line %s:1
func telegraftLastIndex(rf *Raft) int {
%s
}
`

// module is the copy.
type module struct {
	lab          lab
	files        map[string]string // the texts, by their paths in the module
	copies       map[string]string // the directory in the module, by the one in the checkout
	persister    string            // the directory in the module that has the Persister
	needsModules bool
	hasSnapshots bool
}

func copyLab(l lab, chosen options) (*module, error) {
	m := &module{lab: l, files: map[string]string{}, copies: map[string]string{}}
	raft, sources, err := m.copyPackage(l.raft)
	if err != nil {
		return nil, err
	}
	if m.persister == "" {
		return nil, fmt.Errorf("neither %s nor a package that it imports has the lab's func MakePersister", l.raft)
	}
	for _, name := range []string{"labrpc", "replica"} {
		for _, file := range goFiles(filepath.Join(chosen.adapter, name)) {
			text, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			m.files[path.Join(name, filepath.Base(file))] = string(text)
		}
	}
	m.hasSnapshots = hasSnapshots(sources)
	m.files[path.Join(raft, lastIndexFile)] = fmt.Sprintf(lastIndexFunctions, sources[0].tree.Name, lastIndexFile, chosen.lastIndex)
	m.files["main.go"] = fmt.Sprintf(mainFile, "lab/"+m.persister, "lab/"+raft)
	m.files["go.mod"] = l.goModOfCopy(m.needsModules)
	if sums, err := os.ReadFile(filepath.Join(l.root, "go.sum")); err == nil {
		m.files["go.sum"] = string(sums)
	}
	return m, nil
}

// copyPackage copies a package and those that it imports. It returns the directory of the copy, and the package's files.
func (m *module) copyPackage(directory string) (string, []*source, error) {
	if copied, isKnown := m.copies[directory]; isKnown {
		return copied, nil, nil
	}
	// The number separates packages of one name. An import path cannot have all characters of a directory's name.
	name := regexp.MustCompile(`\W`).ReplaceAllString(filepath.Base(directory), "_")
	copied := fmt.Sprintf("yours%d/%s", len(m.copies), name)
	m.copies[directory] = copied
	var sources []*source
	for _, file := range goFiles(directory) {
		s, err := readSource(file)
		if err != nil {
			return "", nil, fmt.Errorf("the lab does not compile:\n\n%w", err)
		}
		sources = append(sources, s)
	}
	trimTester(sources)
	for _, s := range sources {
		target := path.Join(copied, filepath.Base(s.path))
		if err := m.redirectImports(s); err != nil {
			return "", nil, err
		}
		s.reportSaves()
		m.files[target] = s.edited()
		if s.declares("MakePersister") {
			m.persister = copied
			m.files[target] += "\n\nvar TelegraftAfterSave = func() {}\n"
		}
	}
	if len(sources) == 0 {
		return "", nil, fmt.Errorf("the Raft imports %s, which has no Go files", directory)
	}
	return copied, sources, nil
}

func (m *module) redirectImports(s *source) error {
	for _, spec := range s.tree.Imports {
		// The parser has accepted the literal.
		importPath, _ := strconv.Unquote(spec.Path.Value)
		copied := "labrpc"
		if path.Base(importPath) != "labrpc" {
			directory := m.lab.locate(importPath, filepath.Dir(s.path))
			if directory == "" {
				// Only the paths of the standard library begin without a host.
				m.needsModules = m.needsModules || strings.Contains(strings.Split(importPath, "/")[0], ".")
				continue
			}
			var err error
			if copied, _, err = m.copyPackage(directory); err != nil {
				return err
			}
		}
		s.replace(spec.Path.Pos(), spec.Path.End(), strconv.Quote("lab/"+copied))
	}
	return nil
}

// goFiles returns the files that `go build` would compile in a directory.
func goFiles(directory string) []string {
	var files []string
	entries, _ := os.ReadDir(directory)
	for _, entry := range entries {
		name := entry.Name()
		if strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") && !entry.IsDir() {
			// After an error the file stays, so that the parser reports it.
			if isBuilt, err := build.Default.MatchFile(directory, name); isBuilt || err != nil {
				files = append(files, filepath.Join(directory, name))
			}
		}
	}
	return files
}
