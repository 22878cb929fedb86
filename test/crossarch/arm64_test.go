package crossarch

import (
	"debug/elf"
	"debug/gosym"
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var (
	entries  = flag.Uint64("entries", 300, "the length of the log in TestARM64")
	expected = flag.String("expected", "", "set by TestARM64: a file with another processor's results")
)

// TestARM64 applies the log here, and then runs itself under emulation to compare.
func TestARM64(t *testing.T) {
	slow.Nightly(t)
	if *expected != "" {
		compareLog(t)
		return
	}
	slow.Needs(t, "qemu-aarch64")
	program, results := filepath.Join(t.TempDir(), "arm64"), filepath.Join(t.TempDir(), "results")
	build := exec.Command("go", "test", "-c", "-vet=off", "-o", program)
	build.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build for arm64: %v\n%s", err, out)
	}
	checkInstructions(t, program)
	must(t, os.WriteFile(results, []byte(strings.Join(applyLog(t, *entries, 0), "\n")), 0o600))
	out, err := exec.Command("qemu-aarch64", program, "-test.v", "-test.run=ARM64",
		"-expected", results).CombinedOutput()
	if t.Logf("%s", out); !strings.Contains(string(out), fmt.Sprint(*entries, " entries on arm64")) {
		t.Error("the comparison did not finish")
	}
	must(t, err)
}

func compareLog(t *testing.T) {
	text, err := os.ReadFile(*expected)
	must(t, err)
	want := strings.Split(string(text), "\n")
	got := applyLog(t, uint64(len(want)), uint64(len(want)/2))
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("entry %d on %s:\n%s\nwant:\n%s", i+1, runtime.GOARCH, got[i], want[i])
		}
	}
	t.Logf("%d entries on %s have the same replies, steps and state hashes; the last is %.16s",
		len(got), runtime.GOARCH, got[len(got)-1])
}

// exactMath matches the functions of package math whose results IEEE 754 defines exactly.
var exactMath = regexp.MustCompile(`(?i)^math\.(frexp|ldexp|modf|nextafter)$`)

// checkInstructions finds in the store's code what random inputs may miss: a multiplication that
// the compiler has fused with an addition, or a call of an inexact function of package math.
func checkInstructions(t *testing.T, program string) {
	const store = "/internal/store"
	code, start, symbols := readCode(t, program)
	explicit := 0
	for _, f := range symbols.Funcs {
		if !strings.Contains(f.Name, store) {
			continue
		}
		for pc := f.Entry; pc < f.End; pc += 4 {
			switch word := binary.LittleEndian.Uint32(code[pc-start:]); {
			case word>>24 == 0x1f: // FMADD, FMSUB, FNMADD or FNMSUB
				path, line, _ := symbols.PCToLine(pc)
				_, inStore, _ := strings.Cut(path, store)
				source, err := os.ReadFile("../../internal/store" + inStore)
				if err == nil && strings.Contains(strings.Split(string(source), "\n")[line-1], "math.FMA") {
					explicit++
				} else {
					t.Errorf("%s:%d has a fused multiply-add; convert the product with float64()", path, line)
				}
			case word>>26 == 0x25: // BL, with a signed offset in words
				callee := symbols.PCToFunc(pc + uint64(int32(word<<6)>>4))
				if callee != nil && callee.PackageName() == "math" && !exactMath.MatchString(callee.Name) {
					t.Errorf("%s calls %s; use package portable", f.Name, callee.Name)
				}
			}
		}
	}
	if t.Logf("%d fused instructions come from math.FMA", explicit); explicit == 0 {
		t.Error("the check misses the fused instructions of package portable")
	}
}

func readCode(t *testing.T, program string) (code []byte, start uint64, symbols *gosym.Table) {
	file, err := elf.Open(program)
	must(t, err)
	defer file.Close()
	text := file.Section(".text")
	code, err = text.Data()
	must(t, err)
	lines, err := file.Section(".gopclntab").Data()
	must(t, err)
	symbols, err = gosym.NewTable(nil, gosym.NewLineTable(lines, text.Addr))
	must(t, err)
	return code, text.Addr, symbols
}
