// Package tidy checks the rules for the code of this repository by a test, so that reviews can be
// about everything else.
package tidy

import (
	"bufio"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

const root = "../../.."

// module is the path that all import paths of this repository begin with.
const module = "github.com/drystone-store/drystone/"

// layers says which packages of this repository each package may import, with "internal/" left
// out.
var layers = map[string][]string{
	"raft":             {},
	"persistent":       {},
	"storage/disk":     {},
	"codec":            {},
	"exact":            {"codec", "persistent"},
	"api":              {"codec", "warning"},
	"statemachine":     {"api", "codec", "persistent", "warning"},
	"operation":        {"api", "codec", "statemachine"},
	"store":            {"api", "codec", "statemachine", "persistent", "operation"},
	"wire":             {"raft", "api", "codec"},
	"etcdraft":         {"raft"},
	"storage/wal":      {"raft", "codec", "storage/disk", "storage/snapshot"},
	"storage/snapshot": {"raft", "codec", "storage/disk"},
	"storage":          {"raft", "storage/disk", "storage/wal", "storage/snapshot"},
	"recovery":         {"storage", "storage/disk"},
	"replica":          {"raft", "api", "statemachine"},
	"transport":        {"raft", "api", "wire", "sockets"},
	"members":          {"raft", "codec", "api", "wire", "storage"},
	"faults":           {"raft", "api", "wire", "storage/disk"},
	"node": {"faults", "raft", "api", "statemachine", "storage/disk", "wire", "storage", "replica",
		"transport", "members", "host", "backup", "storage/snapshot", "warning", "recovery"},
	"host": {"raft", "api", "statemachine", "replica", "members", "wire", "storage",
		"warning", "words"},
	"events":               {"raft", "api", "replica"},
	"events/recorder":      {"events", "httpclient"},
	"metrics":              {"api", "warning"},
	"auth/certs":           {"auth", "warning", "words"},
	"warning":              {},
	"auth/certs/certstest": {},
	"warning/warningtest":  {"api", "warning"},
	"gateway": {"warning", "auth",
		"api", "budget", "events", "jsonvalue", "operation", "sockets", "statemachine",
		"words"},
	"web": {"api", "events", "faults", "gateway", "httpclient", "idempotency", "jsonvalue",
		"sockets", "web/http1",
		"auth/certs", "openapi", "operation", "statemachine", "web/page", "web/webjson", "words"},
	"web/webjson": {"api", "gateway", "jsonvalue", "words"},
	"budget":      {},
	"idempotency": {},
	"auth":        {"operation", "warning", "words"},
	"memory":      {},
	"watch":       {"budget", "persistent", "store"},
	"openapi":     {"jsonvalue", "operation"},
	"web/http1":   {},
	"web/page":    {},
	"web/webtest": {"api", "gateway", "operation", "statemachine", "store", "store/storeapi",
		"store/storehttp", "web"},
	"server": {"api", "backup", "metrics", "auth", "auth/certs", "httpclient", "transport",
		"host", "memory",
		"events", "faults", "gateway", "node", "sockets", "statemachine", "warning", "web",
		"web/http1"},
	"words": {},
	"command": {"application", "backup", "auth", "auth/certs",
		"bind", "dev", "failure", "httpclient", "logqueue",
		"api", "client", "host", "jsonvalue", "members", "node",
		"replica", "server", "statemachine", "storage", "storage/disk", "storage/snapshot", "storage/wal",
		"transport", "gateway", "wire", "words", "memory", "manual", "recovery",
		"operation"},
	"backup": {"raft", "api", "codec", "recovery", "statemachine", "storage", "storage/disk",
		"warning", "words"},
	"failure":    {},
	"bind":       {"failure", "words"},
	"logqueue":   {"words"},
	"httpclient": {"api", "words"},
	"dev": {"api", "bind", "events/recorder", "failure",
		"faults", "httpclient", "idempotency", "logqueue",
		"process", "replica", "words"},
	"generals": {"raft", "api", "statemachine", "store", "wire", "node", "web", "server", "ports",
		"gateway", "operation", "store/storeapi", "store/storehttp", "words", "proof/torture/proxy"},
	// Beside the root package, which may import everything below the command line.
	"diskstate": {"application", "codec", "statemachine", "storage/disk"},
	"application": {"api", "codec", "exact", "jsonvalue", "operation", "statemachine", "words",
		"warning"},
	"drystonetest": {
		"client", "api", "application", "jsonvalue", "statemachine", "ports", "proof/sim", "web",
	},
	"client":    {}, // alone, it can be imported under the path that it had at first
	"jsonvalue": {},
	"tidy":      {},
	"ports":     {},
	"process":   {},
	// The store's API.
	"store/storeapi": {"api", "gateway", "store", "words"},
	"store/storehttp": {"api", "gateway", "openapi", "operation", "statemachine", "store",
		"store/storeapi", "watch", "web", "web/webjson", "words"},
	"store/storeresp": {"words",
		"api", "budget", "gateway", "operation", "resp", "server", "sockets", "store",
		"store/storeapi"},
	"resp": {},
	// Socket options that Go's package net does not offer.
	"sockets":            {},
	"bench":              {},
	"bench/compare":      {"auth/certs", "bench", "httpclient", "ports", "process"},
	"bench/interference": {"ports", "process"},
	"bench/scale": {"api", "statemachine", "store", "node", "server", "bench",
		"store/storeapi", "store/storehttp"},
	// The module bench.
	"bench/load":    {"bench"},
	"bench/library": {"bench/load", "client"},
	"bench/peers": {"bench/library", "bench/load", "api", "auth/certs", "bench", "client", "command",
		"httpclient", "ports", "process", "replica", "statemachine", "store", "store/storeapi",
		"store/storehttp", "store/storeresp"},
	// Tests on simulated clusters and on real processes.
	"proof/explore": {"raft"},
	"proof/model":   {"api", "codec", "statemachine", "operation", "store"},
	// Texts that say what happens to a simulated cluster.
	"proof/scenario": {},
	"proof/sim": {"raft", "codec", "api", "statemachine", "operation", "store",
		"proof/model", "proof/scenario", "storage/disk", "storage/wal", "wire", "storage",
		"replica", "members", "host"},
	"proof/story": {"raft", "words"},
	"proof/seeds": {"raft", "events", "replica", "store", "words", "proof/sim", "proof/story"},
	"proof/torture": {"api", "client", "events", "events/recorder",
		"ports", "process", "proof/respclient", "proof/torture/check",
		"proof/torture/history", "proof/torture/proxy"},
	"proof/torture/proxy":   {"wire"},
	"proof/torture/history": {},
	"proof/torture/check": {"proof/torture/history", "proof/model", "statemachine", "store",
		"operation"},
	"proof/proc":       {"api", "ports", "process"},
	"proof/rafttest":   {"raft", "replica"},
	"proof/mutants":    {},
	"proof/respclient": {},
	"proof/slow":       {},
	// The release.
	"manual":     {},
	"tools/dist": {},
}

// pure packages are deterministic: equal inputs give equal outputs.
var pure = []string{"raft", "etcdraft", "proof/explore", "persistent", "codec",
	"api", "statemachine", "operation", "store", "proof/model", "replica", "members", "host"}

var impureImports = []string{"time", "os", "net", "sync", "sync/atomic", "context", "log",
	"log/slog", "math/rand", "crypto/rand", "runtime", "unsafe"}

// stdlibOnly packages import nothing from outside but golang.org/x/sys.
var stdlibOnly = []string{"raft", "proof/explore", "persistent", "codec", "exact", "api",
	"statemachine", "operation", "store", "proof/model", "storage/disk", "wire", "storage/wal",
	"storage/snapshot", "storage", "replica", "members", "transport", "faults", "node", "client",
	"gateway", "web", "web/http1", "server", "events"}

// allowedModules is the list of the design and its decisions; a new one needs a decision record.
var allowedModules = []string{
	"github.com/spf13/cobra", "github.com/spf13/pflag", "github.com/BurntSushi/toml",
	"github.com/lmittmann/tint", "go.etcd.io/raft/v3",
	"golang.org/x/sys", "golang.org/x/term", "github.com/anishathalye/porcupine",
	"github.com/prometheus/client_golang", "github.com/prometheus/common",
	"github.com/HdrHistogram/hdrhistogram-go",
	// Tests only.
	"github.com/cockroachdb/datadriven", "go.uber.org/goleak",
	"github.com/google/go-cmp", "github.com/rogpeppe/go-internal", "pgregory.net/rapid",
	"github.com/santhosh-tekuri/jsonschema/v6",
}

type source struct {
	path, room string
	test       bool
	file       *ast.File
	lines      []string
}

var fset = token.NewFileSet()

// sources are all Go files of the repository.
func sources(t *testing.T) (all []source) {
	t.Helper()
	err := filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		if d.IsDir() && path != root && (strings.HasPrefix(name, ".") || name == "testdata") {
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(name, ".go") {
			return nil
		}
		file, err := parser.ParseFile(fset, path, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		all = append(all, source{
			path: rel, room: strings.TrimPrefix(filepath.ToSlash(filepath.Dir(rel)), "internal/"),
			test: strings.HasSuffix(name, "_test.go"), file: file, lines: readLines(t, path),
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 50 {
		t.Fatalf("found only %d Go files below %s", len(all), root)
	}
	return all
}

func readLines(t *testing.T, path string) (lines []string) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	s := bufio.NewScanner(f)
	s.Buffer(nil, 1<<20)
	for s.Scan() {
		lines = append(lines, s.Text())
	}
	if err := s.Err(); err != nil {
		t.Fatal(err)
	}
	return lines
}

func imports(s source) (paths []string) {
	for _, i := range s.file.Imports {
		paths = append(paths, strings.Trim(i.Path.Value, `"`))
	}
	return paths
}

func TestLayers(t *testing.T) {
	for _, s := range sources(t) {
		below, known := layers[s.room]
		if s.test {
			continue
		}
		if strings.HasPrefix(s.room, "examples/") { // they have what anybody has
			below, known = []string{"client", "drystonetest"}, true
		}
		if !known && !strings.HasPrefix(s.room, "cmd/") && s.room != "." {
			t.Errorf("%s: package %q has no layer; add it to the table and to ARCHITECTURE.md", s.path,
				s.room)
		}
		for _, path := range imports(s) {
			room, ours := strings.CutPrefix(path, module)
			room = strings.TrimPrefix(room, "internal/")
			if known && ours && !slices.Contains(below, room) {
				t.Errorf("%s imports %s: %s may import only %v", s.path, path, s.room, below)
			}
			foreign := !ours && strings.Contains(strings.Split(path, "/")[0], ".")
			if foreign && slices.Contains(stdlibOnly, s.room) &&
				!strings.HasPrefix(path, "golang.org/x/sys/") {
				t.Errorf("%s imports %s: %s uses the standard library only", s.path, path, s.room)
			}
		}
	}
}

func TestPurity(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !slices.Contains(pure, s.room) {
			continue
		}
		for _, path := range imports(s) {
			if slices.Contains(impureImports, path) {
				t.Errorf("%s imports %s: %s is deterministic", s.path, path, s.room)
			}
		}
		maps := mapNames(s)
		ast.Inspect(s.file, func(n ast.Node) bool {
			at := func() token.Position { return fset.Position(n.Pos()) }
			switch n := n.(type) {
			case *ast.GoStmt:
				t.Errorf("%s: go statement: %s starts no goroutine", at(), s.room)
			case *ast.SelectStmt, *ast.ChanType, *ast.SendStmt:
				t.Errorf("%s: channel: %s uses no goroutines", at(), s.room)
			case *ast.RangeStmt:
				if name := lastName(n.X); slices.Contains(maps, name) {
					t.Errorf("%s: range over the map %s: its order differs from run to run; use "+
						"slices.Sorted(maps.Keys(…))", at(), name)
				}
			case *ast.BasicLit:
				if n.Kind == token.STRING && strings.Contains(n.Value, "%p") {
					t.Errorf("%s: %%p prints an address, which differs from run to run", at())
				}
			}
			return true
		})
	}
}

// mapNames are the fields and variables of a file that are declared with a map type.
func mapNames(s source) (names []string) {
	add := func(typ ast.Expr, ids ...*ast.Ident) {
		if _, ok := typ.(*ast.MapType); ok {
			for _, id := range ids {
				names = append(names, id.Name)
			}
		}
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			add(n.Type, n.Names...)
		case *ast.ValueSpec:
			add(n.Type, n.Names...)
		case *ast.AssignStmt:
			for i, r := range n.Rhs {
				id, isName := n.Lhs[min(i, len(n.Lhs)-1)].(*ast.Ident)
				if !isName {
					continue
				}
				switch r := r.(type) {
				case *ast.CompositeLit:
					add(r.Type, id)
				case *ast.CallExpr:
					if f, ok := r.Fun.(*ast.Ident); ok && f.Name == "make" {
						add(r.Args[0], id)
					}
				}
			}
		}
		return true
	})
	return names
}

func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

func TestFiles(t *testing.T) {
	const linesMax, columnsMax = 500, 100
	shapeless := []string{"util", "utils", "common", "helpers", "base", "misc", "pkg"}
	for _, s := range sources(t) {
		if !s.test && len(s.lines) > linesMax {
			t.Errorf("%s has %d lines, at most %d: one idea a file", s.path, len(s.lines), linesMax)
		}
		if slices.Contains(shapeless, s.file.Name.Name) {
			t.Errorf("%s: package %s says nothing of what it holds", s.path, s.file.Name.Name)
		}
		for i, line := range s.lines {
			width := utf8.RuneCountInString(line)
			if width > columnsMax && !strings.Contains(line, "`") &&
				!strings.Contains(line, "//go:") {
				t.Errorf("%s:%d has %d columns, at most %d", s.path, i+1, width, columnsMax)
			}
			for _, word := range []string{"FIX" + "ME", "TO" + "DO"} {
				if strings.Contains(line, word) {
					t.Errorf("%s:%d: %s: finish it, or say it in a decision record", s.path, i+1, word)
				}
			}
			if s.test && strings.Contains(line, "time.Sl"+"eep") {
				t.Errorf("%s:%d: a test that sleeps is slow when it passes and wrong when it fails",
					s.path, i+1)
			}
		}
	}
}

func TestModules(t *testing.T) {
	for _, line := range readLines(t, filepath.Join(root, "go.mod")) {
		fields := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "require "))
		indirect := strings.Contains(line, "// indirect")
		if len(fields) < 2 || !strings.HasPrefix(fields[1], "v") || indirect {
			continue
		}
		if !slices.Contains(allowedModules, fields[0]) {
			t.Errorf("go.mod requires %s: not on the list of docs/adr", fields[0])
		}
	}
}
