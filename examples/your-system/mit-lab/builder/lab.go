package main

// This file finds the Raft in a checkout, and the packages that it imports.

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
)

type lab struct {
	raft   string // the directory of the package with Make
	root   string // the directory of go.mod, or else the one above raft
	goMod  string // the text of go.mod; labs until 2020 have none
	module string
}

var (
	makeFunction = regexp.MustCompile(`(?m)^func Make\(\s*\w+\s+\[\]\*labrpc\.ClientEnd`)
	moduleLine   = regexp.MustCompile(`(?m)^\s*module\s+"?([^\s"]+).*$`)
	goLine       = regexp.MustCompile(`(?m)^\s*go\s+1\.(\d+)\S*`)
)

func findLab(checkout string) (lab, error) {
	if info, err := os.Stat(checkout); err != nil || !info.IsDir() {
		return lab{}, fmt.Errorf("the directory %s does not exist", checkout)
	}
	found := raftDirectories(checkout)
	if len(found) == 0 {
		return lab{}, fmt.Errorf("no Go file in %s has the lab's func Make(peers []*labrpc.ClientEnd, ...)", checkout)
	}
	if len(found) > 1 {
		return lab{}, fmt.Errorf("the checkout has several Rafts. Name one of them instead:\n  %s", strings.Join(found, "\n  "))
	}
	raft := found[0]
	for root := raft; root != filepath.Dir(root); root = filepath.Dir(root) {
		text, _ := os.ReadFile(filepath.Join(root, "go.mod"))
		if module := moduleLine.FindSubmatch(text); module != nil {
			return lab{raft, root, string(text), string(module[1])}, nil
		}
	}
	return lab{raft: raft, root: filepath.Dir(raft)}, nil
}

// raftDirectories returns the directories with Make. If some have the lab's names, it leaves the others out as backups.
func raftDirectories(checkout string) []string {
	var named, others []string
	// The visitor returns no error: it passes over what it cannot read.
	_ = filepath.WalkDir(checkout, func(directory string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return nil
		}
		if directory != checkout && (strings.HasPrefix(entry.Name(), ".") || exists(filepath.Join(directory, marker))) {
			return fs.SkipDir
		}
		for _, path := range goFiles(directory) {
			if text, _ := os.ReadFile(path); makeFunction.Match(text) {
				if entry.Name() == "raft" || entry.Name() == "raft1" {
					named = append(named, directory)
				} else {
					others = append(others, directory)
				}
				return fs.SkipDir
			}
		}
		return nil
	})
	if len(named) > 0 {
		return named
	}
	return others
}

// locate returns the directory of a package that a file in `from` imports, or "" if the checkout lacks it.
func (l lab) locate(importPath, from string) string {
	if strings.HasPrefix(importPath, ".") {
		return filepath.Join(from, importPath)
	}
	if l.module != "" && isWithin(importPath, l.module) {
		return filepath.Join(l.root, strings.TrimPrefix(importPath, l.module))
	}
	if exists(filepath.Join(runtime.GOROOT(), "src", importPath)) || strings.Contains(l.goMod, importPath+" v") {
		return ""
	}
	// In a GOPATH, the import may begin with the checkout's own place, as in "github.com/me/6.824/src/labgob".
	for parts := strings.Split(importPath, "/"); len(parts) > 0; parts = parts[1:] {
		if directory := filepath.Join(filepath.Dir(l.raft), filepath.Join(parts...)); len(goFiles(directory)) > 0 {
			return directory
		}
	}
	return ""
}

// goModOfCopy keeps the lab's version of Go, which decides what loop variables mean. It keeps the requirements only if
// the Raft needs one, because Go would download those of the tester too.
func (l lab) goModOfCopy(needsModules bool) string {
	switch {
	case l.goMod == "":
		// Go compiles a GOPATH with the rules of this version.
		return "module lab\n\ngo 1.21\n"
	case needsModules:
		return moduleLine.ReplaceAllString(l.goMod, "module lab")
	default:
		return "module lab\n" + goLine.FindString(l.goMod) + "\n"
	}
}

// checkGoVersion refuses a Go that would silently give the lab's loop variables their old meaning. From 1.21 on, Go
// handles a later go.mod itself.
func (l lab) checkGoVersion() error {
	wanted, have := minor(goLine, l.goMod), minor(regexp.MustCompile(`^go1\.(\d+)`), runtime.Version())
	if wanted >= 22 && have > 0 && have < 21 {
		return fmt.Errorf("the lab's go.mod needs Go 1.%d, but this is Go 1.%d", wanted, have)
	}
	return nil
}

// minor returns the number that the pattern finds, or 0.
func minor(pattern *regexp.Regexp, text string) int {
	match := pattern.FindStringSubmatch(text)
	if match == nil {
		return 0
	}
	number, _ := strconv.Atoi(match[1])
	return number
}
