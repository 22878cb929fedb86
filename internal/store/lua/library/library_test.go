package library

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/testkit/luagen"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the results in testdata")

var (
	globals = lua.NewGlobals(Globals())
	limits  = lua.Cost{Steps: 2_000_000, Bytes: 16 << 20}
)

// run returns the first result of a script, if it is a string.
func run(tb testing.TB, s *lua.State, source string, args ...lua.Value) (result string, err error) {
	tb.Helper()
	program, err := lua.Compile("@user_script", source)
	if err != nil {
		tb.Fatalf("%v in %s", err, source)
	}
	err = s.Run(limits, func() { result, _ = s.Call(program.Value(), args...).AsString() })
	return result, err
}

// TestGolden pins results and counts, which are a format. In the file, each snippet is followed by
// an indented line with its steps, bytes and result. TestLuaSnippets compares with redis-server.
func TestGolden(t *testing.T) {
	const path = "testdata/snippets.txt"
	golden, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var all []byte
	s := lua.NewState(globals)
	for snippet := range strings.Lines(string(golden)) {
		if snippet[0] == '\t' {
			continue
		}
		result, err := run(t, s, luagen.Snippet(snippet))
		if err != nil {
			t.Errorf("%s: %v", snippet, err)
		}
		run(t, s, "local function pass(...) return ... end "+snippet) // for the counts alone
		got := fmt.Appendf(nil, "%s\t%d %d %#q\n", snippet, s.Used().Steps, s.Used().Bytes, result)
		if all = append(all, got...); !*rewrite && !bytes.Contains(golden, got) {
			t.Errorf("not in %s:\n%s", path, got)
		}
	}
	if *rewrite {
		if err := os.WriteFile(path, all, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// TestOwnBehaviour pins the results that differ from those of Redis by design.
func TestOwnBehaviour(t *testing.T) {
	for source, want := range map[string]string{
		`local t, log = {21, 11, 22, 12, 13}, ''
		table.sort(t, function(a, b) log = log .. a .. '<' .. b .. ' ' return a + 5 < b end)
		return log .. table.concat(t, ',')`: "11<21 13<12 12<22 13<22 12<11 12<21 13<21 22<21 11,12,13,21,22",
		`return ('%f %f'):format(0/0, -(0/0))`:                               "-nan -nan",
		`return struct.pack('>f', -(0/0))`:                                   "\xff\xc0\x00\x00",
		`return cmsgpack.pack((struct.unpack('d', '1234\255\255\255\127')))`: "\xcb\xff\xf8\x00\x00\x00\x00\x00\x00",
		`return type((loadstring(string.dump(function() end))))`:             "nil",
		`return tostring(math.random(1e9))`:                                  "311373228",
	} {
		if got, err := run(t, lua.NewState(globals), source); got != want {
			t.Errorf("%s: got %q, %v; want %q", source, got, err, want)
		}
	}
}

func TestNoStateSurvivesARun(t *testing.T) {
	slow.Long(t)
	reused := lua.NewState(globals)
	for seed := range uint64(50) {
		source, fresh := luagen.Unrestricted(seed), lua.NewState(globals)
		run(t, reused, "cjson.encode_number_precision(1) math.randomseed(1) string.match('', '.')")
		got, _ := run(t, reused, source)
		want, err := run(t, fresh, source)
		if err != nil || got != want || reused.Used() != fresh.Used() {
			t.Fatalf("seed %d: %v, at %v and %v:\n%s\n%s",
				seed, err, reused.Used(), fresh.Used(), got, want)
		}
	}
}

func FuzzPattern(f *testing.F) {
	f.Add("a (b) 12", "^(%a-)%s*%b()()[^%d-z]?%f[%d]%1.+$")
	f.Add("%2", "(()[")
	f.Fuzz(func(t *testing.T, text, source string) {
		if p := parsePattern(source); len(p.items) > len(source) {
			t.Fatalf("%d items are more than were counted", len(p.items))
		}
		holds(t, `local text, pattern = ...
			pcall(string.gsub, text, pattern, text)
			local ok, same = pcall(string.gsub, text, pattern, '%0')
			assert(not ok or same == text)
			assert(text:find('^' .. text:gsub('%p', '%%%0'):gsub('%z', '%%z') .. '$'))`, text, source)
	})
}

func FuzzDecoders(f *testing.F) {
	f.Add(`{"a":[1e3,-0x1p2,nan(1),null,"\ud83d\ude00\n"]}`, ">!4bc0si3d")
	f.Add("\x82\xa1a\x92\xd1\xff\x00\xc0\x01\xdd\xff\xff\xff\xff", "%#5.2g%q%-3x")
	f.Fuzz(func(t *testing.T, data, format string) {
		holds(t, `local data, format = ...
			pcall(function() cjson.encode(cjson.decode(data)) end)
			pcall(function() cmsgpack.pack(cmsgpack.unpack(data)) end)
			pcall(function() struct.pack(format, struct.unpack(format, data)) end)
			pcall(struct.unpack, format, data, data)
			pcall(string.format, format, #data / 3, data, -#data)
			assert(cjson.decode(cjson.encode(data)) == data)
			assert(cmsgpack.unpack(cmsgpack.pack(data)) == data)`, data, format)
	})
}

// holds runs a script that may reach a limit, but must not fail otherwise.
func holds(t *testing.T, source, a, b string) {
	_, err := run(t, lua.NewState(globals), source, lua.String(a), lua.String(b))
	if err != nil && !isLimit(err) {
		t.Fatal(err)
	}
}

func isLimit(err error) bool { return errors.Is(err, lua.ErrSteps) || errors.Is(err, lua.ErrBytes) }

func TestBufferSpansChunks(t *testing.T) {
	got, err := run(t, lua.NewState(globals), `local x = ('a'):rep(70001)
		return cjson.encode({x, {k = x, l = 1}}) .. struct.pack('!4c0c0c0i4', x, x, x, 66)`)
	x := strings.Repeat("a", 70001)
	if want := `["` + x + `",{"k":"` + x + `","l":1}]` + x + x + x + "\x00B\x00\x00\x00"; got != want {
		t.Errorf("got %q, %v", strings.ReplaceAll(got, x, "x"), err)
	}
}
