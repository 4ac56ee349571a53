// The builder copies a lab's Raft into a module with the adapter, compiles that, and writes its system file.
// The script `build` starts it, with the adapter's directory as the first argument.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

const usage = `Builds the Raft of an MIT 6.824 or 6.5840 lab, and writes a system file for Telegraft.

Usage: build CHECKOUT --last-index 'GO CODE' [--snapshots] [DIRECTORY]

  CHECKOUT      your repository, or its directory raft or raft1. Nothing in it is changed
  --last-index  a line of Go that returns the last index of your log
  --snapshots   take snapshots even if no RPC seems to install them, for example because AppendEntries carries them
  DIRECTORY     where the program and its system file go [default: target/lab in Telegraft's repository]

` + lastIndexHelp

const lastIndexHelp = `Telegraft must know where each log ends, and the lab's interface does not say. So --last-index gives the body of

    func lastIndex(rf *Raft) int { ... }

It returns the index that Start gave to the newest entry, committed or not, and 0 for an empty log. Count the entries
in a snapshot too, and take your own lock. For example:

    --last-index 'rf.mu.Lock(); defer rf.mu.Unlock(); return rf.lastIncludedIndex + len(rf.log) - 1'`

// snapshotEvery is the number of entries between two snapshots. So few make the short runs of Telegraft use them.
const snapshotEvery = 10

// marker is a file in each directory that the builder has made. It replaces files only in such a directory.
const marker = ".built-by-telegraft"

type options struct {
	adapter, checkout, lastIndex, out string
	snapshots                         bool
}

func main() {
	chosen, err := parse(os.Args[1], os.Args[2:])
	if err != nil {
		fmt.Fprintf(os.Stderr, "build: %v\n\n%s\n", err, usage)
		os.Exit(2)
	}
	if err := run(chosen); err != nil {
		fmt.Fprintf(os.Stderr, "build: %v\n", err)
		os.Exit(1)
	}
}

func parse(adapter string, words []string) (options, error) {
	chosen := options{adapter: adapter, out: filepath.Join(adapter, "../../../target/lab")}
	var paths []string
	for ; len(words) > 0; words = words[1:] {
		switch word := words[0]; {
		case word == "-h" || word == "--help":
			fmt.Println(usage)
			os.Exit(0)
		case word == "--snapshots":
			chosen.snapshots = true
		case word == "--last-index":
			if len(words) > 1 {
				words = words[1:]
				chosen.lastIndex = words[0]
			}
		case strings.HasPrefix(word, "--last-index="):
			chosen.lastIndex = strings.TrimPrefix(word, "--last-index=")
		case strings.HasPrefix(word, "-"):
			return chosen, fmt.Errorf("there is no option %s", word)
		default:
			paths = append(paths, word)
		}
	}
	switch {
	case len(paths) == 0:
		return chosen, errors.New("the path of your checkout is missing")
	case len(paths) > 2 || chosen.lastIndex == "return":
		return chosen, errors.New("there are too many arguments. Put the line of Go into single quotes")
	case strings.TrimSpace(chosen.lastIndex) == "":
		return chosen, errors.New("--last-index is missing")
	case len(paths) == 2:
		chosen.out = paths[1]
	}
	chosen.checkout, chosen.out = resolve(paths[0]), resolve(chosen.out)
	return chosen, nil
}

func run(chosen options) error {
	lab, err := findLab(chosen.checkout)
	if err != nil {
		return err
	}
	if isWithin(chosen.out, chosen.checkout) || lab.goMod != "" && isWithin(chosen.out, lab.root) {
		return fmt.Errorf("%s is inside your checkout. Name another directory as the last argument", chosen.out)
	}
	if err := lab.checkGoVersion(); err != nil {
		return err
	}
	module, err := copyLab(lab, chosen)
	if err != nil {
		return err
	}
	name := strings.Trim(regexp.MustCompile(`[^A-Za-z0-9_-]+`).ReplaceAllString(filepath.Base(chosen.out), "-"), "-_")
	if name == "" {
		name = "lab"
	}
	systemFile := filepath.Join(chosen.out, "lab.toml")
	if err := replaceOutput(chosen.out, module.files); err != nil {
		return err
	}
	if err := compile(chosen.out); err != nil {
		return err
	}
	every, snapshots := snapshotEvery, fmt.Sprintf("It takes a snapshot every %d entries.", snapshotEvery)
	if !module.hasSnapshots && !chosen.snapshots {
		every, snapshots = 0, "It takes no snapshots, because it lacks Snapshot(index, snapshot) or an RPC that installs one.\n"+
			"If another RPC carries them, add --snapshots."
	}
	text := fmt.Sprintf(`# The last argument is the number of entries between two snapshots. 0 turns them off.
name = %q
command = ["./lab", "{id}", "{listen}", "{peer_listen}", "{peers}", "{data_dir}", "%d"]
`, name, every)
	if err := os.WriteFile(systemFile, []byte(text), 0o666); err != nil {
		return err
	}
	fmt.Printf(`Built the Raft in %s. %s
Build again after each change. Next:

  telegraft stress --system-file %[3]s --situations all
  telegraft stress --system-file %[3]s --replicas 3 --duration 1m
  telegraft bench exam --system-file %[3]s
`, lab.raft, snapshots, shellWord(systemFile))
	return nil
}

// replaceOutput removes the last build, so that nobody tests it by mistake if this one fails, and writes the module.
func replaceOutput(out string, files map[string]string) error {
	entries, _ := os.ReadDir(out)
	if len(entries) > 0 && !exists(filepath.Join(out, marker)) {
		return fmt.Errorf("%s has other files. Name an empty or new directory as the last argument", out)
	}
	for _, name := range []string{"lab.toml", "lab", "src"} {
		if err := os.RemoveAll(filepath.Join(out, name)); err != nil {
			return err
		}
	}
	if err := write(filepath.Join(out, marker), ""); err != nil {
		return err
	}
	for name, text := range files {
		if err := write(filepath.Join(out, "src", name), text); err != nil {
			return err
		}
	}
	return nil
}

func compile(out string) error {
	compiler := exec.Command("go", "build", "-o", "../lab", "main.go")
	compiler.Dir = filepath.Join(out, "src")
	output, err := compiler.CombinedOutput()
	if err == nil {
		return nil
	}
	said := strings.TrimSpace(string(output)) + "\n\nThere is no system file until a build succeeds."
	if strings.Contains(said, lastIndexFile) {
		said = regexp.MustCompile(`(?m)^.*`+lastIndexFile+`[:\d]*`).ReplaceAllString(said, "--last-index:")
		return fmt.Errorf("the line of --last-index does not compile:\n\n%s\n\n%s", said, lastIndexHelp)
	}
	return fmt.Errorf("the lab does not compile (%v):\n\n%s", err, said)
}

func write(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o666)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// resolve returns an absolute path without symbolic links. The end of the path need not exist.
func resolve(path string) string {
	path, _ = filepath.Abs(path)
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolve(parent), filepath.Base(path))
	}
	return path
}

func isWithin(path, directory string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(directory, "/")+"/")
}

// shellWord returns a path for the user to copy.
func shellWord(path string) string {
	if here := resolve("."); here != "/" {
		path = strings.TrimPrefix(path, here+"/")
	}
	if regexp.MustCompile(`^[\w./][\w./-]*$`).MatchString(path) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}
