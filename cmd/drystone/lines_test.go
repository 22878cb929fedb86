package main

import (
	"bytes"
	"encoding/binary"
	"os"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// Values go through a pipe and come out as they were, also with newlines in them. The shell can ask
// for names.
func TestStreamsOfValues(t *testing.T) {
	t.Setenv("DRYSTONE_ENDPOINTS", fakeNode(t, 1, "127.0.0.1:2", "127.0.0.1:3"))
	for _, c := range []struct{ command, stdin, stdout string }{
		{"push jobs --lines", "one\n\n two words\r\nl\xe4st", "3\n"},
		{"pop jobs --count 9", "", "l\xe4st\n two words\none\n"},
		{"push jobs -0", "one\nline\x00two\x00", "2\n"},
		{"pop jobs -0 --count 2", "", "two\x00one\nline\x00"},
		{"push jobs --lines", "", "drystone: standard input is empty: there is nothing to push\n"},
		{"kv put job x", "", "r6\n"},
		{"__complete pop jo", "", "jobs\n:4\n"},
		{"__complete stack items ", "", "jobs\n:4\n"},
		{"__complete kv get j", "", "job\n:4\n"},
		{"__complete kv get job ", "", ":4\n"},
	} {
		var out, errs bytes.Buffer
		args := strings.Split(c.command, " ")
		if command.Run(app, args, strings.NewReader(c.stdin), &out, &errs) != 0 {
			out = errs
		}
		if out.String() != c.stdout {
			t.Errorf("%s: %q, not %q; %s", c.command, out.String(), c.stdout, errs.String())
		}
	}
}

func TestTooManyLinesAdviseParts(t *testing.T) {
	t.Setenv("DRYSTONE_ENDPOINTS", fakeNode(t, 1, "127.0.0.1:2", "127.0.0.1:3"))
	for _, c := range []struct{ flag, value, want string }{
		{"--lines", "x\n", "split -l 10000 FILE parts/"},
		{"-0", "x\x00", `split -t '\0' -l 10000 FILE parts/`},
	} {
		var out bytes.Buffer
		stdin := strings.NewReader(strings.Repeat(c.value, 10_001))
		status := command.Run(app, []string{"push", "my jobs", c.flag}, stdin, &out, &out)
		if status != 1 || !strings.Contains(out.String(), c.want) ||
			!strings.Contains(out.String(), " push "+c.flag+` -- 'my jobs' <"$p"`) {
			t.Errorf("%s: exit %d, %s", c.flag, status, out.String())
		}
	}
}

// A push of several values and a transaction have the limit of a request, not that of one value.
func TestLimitsOfStandardInput(t *testing.T) {
	t.Setenv("DRYSTONE_ENDPOINTS", fakeNode(t, 1, "127.0.0.1:2", "127.0.0.1:3"))
	value := strings.Repeat("x", 600_000)
	put := `{"do":"put","key":"k","value":"` + value + `"}`
	const tooLarge = "the limit of a request, which derives from max_value_bytes, is 6356992"
	for _, c := range []struct{ command, stdin, want string }{
		{"push a --lines", value + "\n" + value, "2\n"},
		{"push b -0", value + "\x00" + value, "2\n"},
		{"txn -", `{"then":[` + put + "," + put + `]}`, "r"},
		{"push c -", value + value, "drystone: Standard input is too large: more than 1048576 bytes"},
		{"push c --lines", value + value, "drystone: The value has"},
	} {
		var out bytes.Buffer
		command.Run(app, strings.Fields(c.command), strings.NewReader(c.stdin), &out, &out)
		if !strings.HasPrefix(out.String(), c.want) {
			t.Errorf("%s: %.200q, not %q", c.command, out.String(), c.want)
		}
	}
	endless, err := os.Open("/dev/zero")
	if err != nil {
		t.Fatal(err)
	}
	defer endless.Close()
	for _, line := range []string{"push c --lines", "push c -0", "txn -"} {
		var out bytes.Buffer
		status := command.Run(app, strings.Fields(line), endless, &out, &out)
		if status != 1 || !strings.Contains(out.String(), tooLarge) {
			t.Errorf("%s: exit %d, %.200q", line, status, out.String())
		}
	}
}

// A text on standard input means the same, however an editor has saved it.
func TestTextsAsSaved(t *testing.T) {
	t.Setenv("DRYSTONE_ENDPOINTS", fakeNode(t, 1, "127.0.0.1:2", "127.0.0.1:3"))
	run := func(line, stdin, want string) {
		t.Helper()
		var out, errs bytes.Buffer
		if command.Run(app, strings.Fields(line), strings.NewReader(stdin), &out, &errs) != 0 {
			out = errs
		}
		if !strings.HasPrefix(out.String(), want) {
			t.Errorf("%s < %q: %q, not %q", line, stdin, out.String(), want)
		}
	}
	in16 := func(order binary.AppendByteOrder, text string) string {
		var units []byte
		for _, unit := range utf16.Encode([]rune(text)) {
			units = order.AppendUint16(units, unit)
		}
		return string(units)
	}
	for _, saved := range []func(string) string{
		func(s string) string { return "\ufeff" + s },
		func(s string) string { return "\n" + strings.ReplaceAll(s, "\n", "\r\n\r\n") },
		func(s string) string { return strings.ReplaceAll(s, "\n", "\r \t\r") },
		func(s string) string { return in16(binary.LittleEndian, "\ufeff"+s) },
		func(s string) string { return in16(binary.BigEndian, "\ufeff"+s) },
	} {
		run("push jobs --lines", saved("one\nzwölf\n"), "2\n")
		run("txn -", saved(`{"then":[{"do":"pop","stack":"jobs","count":9}]}`+"\n"), "zwölf\none\n")
	}
	run("push jobs --lines", "\r\n\n", "drystone: standard input is empty")
	run("push jobs --lines", "a\x00\x00\x00", "drystone: standard input: unsupported encoding "+
		"UTF-32LE")
	run("push jobs --lines", "a\x00b\x00", "drystone: standard input: unsupported encoding "+
		"UTF-16LE without a byte-order mark")
	run("push jobs --lines", "\xff\xfea\x00b", "drystone: standard input is not valid UTF-16LE")
	run("txn -", "", "drystone: the transaction is empty")
	run("txn -", "{", "drystone: the transaction is not valid JSON: unexpected end")
	const atX = "drystone: the transaction is not valid JSON: invalid character 'x' looking for " +
		"beginning of value, at line 2, column 5"
	run("txn -", "{\n\"é\":x}", atX)
	run("txn -", "\ufeff{\r\n\"é\":x}", atX)
	run("txn -", "\xff\xfe{\x00\n\x00\"\x00\xe9\x00\"\x00:\x00x\x00}\x00", atX)
}

func TestTxnWithManyStepsTakesLittleMemory(t *testing.T) {
	text := `{"then":[` + strings.Repeat("{},", 100_000) + `{}]}`
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _, err := readTxn(new(cli.Globals), nil, text)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || allocated > 20*uint64(len(text)) {
		t.Errorf("%d bytes took %d, with the error %v", len(text), allocated, err)
	}
}
