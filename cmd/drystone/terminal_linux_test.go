package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// openTerminal returns both ends of a pseudo-terminal.
func openTerminal(t *testing.T) (screen, tty *os.File) {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		slow.Lacks(t, "pseudo-terminals")
	}
	screen = os.NewFile(uintptr(fd), "ptmx")
	t.Cleanup(func() { screen.Close() })
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		err = unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 100, Col: 200})
	}
	if err == nil {
		tty, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tty.Close() })
	return screen, tty
}

// onTerminal runs a command with a terminal as its output, and returns what that received.
func onTerminal(t *testing.T, args ...string) string {
	t.Helper()
	screen, tty := openTerminal(t)
	command.Run(app, args, strings.NewReader(""), tty, tty)
	tty.Close()
	shown, _ := io.ReadAll(screen) // it ends with EIO
	return strings.ReplaceAll(string(shown), "\r\n", "\n")
}

func TestTerminalSetsWidthOfHelp(t *testing.T) {
	widest := 0
	for line := range strings.SplitSeq(onTerminal(t, "serve", "--help"), "\n") {
		widest = max(widest, len(line))
	}
	if widest < 180 || widest > 200 {
		t.Errorf("on a terminal of 200 columns, the widest line has %d", widest)
	}
}

// A terminal gets each explanation wrapped and without Markdown. words.txtar checks a pipe.
func TestTerminalGetsPlainExplanation(t *testing.T) {
	for _, e := range app.API.ErrorTable() {
		shown := onTerminal(t, "explain", string(e.Code))
		if !strings.HasPrefix(shown, string(e.Code)+"\n") || strings.Contains(shown, "**") {
			t.Errorf("%s is shown as:\n%s", e.Code, shown)
		}
		unwrapped := strings.Join(strings.Fields(shown), " ")
		for _, want := range []string{
			e.Title, "Cause: " + e.Cause, "Effect: " + e.Effect, "What to do: " + e.Next,
		} {
			if !strings.Contains(unwrapped, strings.Join(strings.Fields(want), " ")) {
				t.Errorf("%s lacks %q:\n%s", e.Code, want, shown)
			}
		}
		for line := range strings.SplitSeq(shown, "\n") {
			if len([]rune(line)) > 200 {
				t.Errorf("%s has a line that is wider than the terminal: %s", e.Code, line)
			}
		}
	}
}

// No command sends control characters of a name or value to a terminal. A pipe gets them raw.
func TestTerminalGetsNoControls(t *testing.T) {
	t.Setenv("DRYSTONE_ENDPOINTS", fakeNode(t, 1, "127.0.0.1:2", "127.0.0.1:3"))
	const evil = "evil\x1b[2J\r\x7f\u009b\u202e"
	quoted, _ := json.Marshal("k" + evil)
	for _, form := range []string{"--json=false", "--json"} {
		for _, line := range [][]string{
			{"kv", "put", "k" + evil, evil}, {"push", evil, evil + "\xff", evil, evil, evil},
			{"kv", "get", "k" + evil}, {"kv", "list"}, {"kv", "list", "--revisions"}, {"stack", "list"},
			{"stack", "items", evil}, {"top", evil}, {"--key", "k" + form, "pop", evil},
			{"request", "k" + form}, {"reserve", evil}, {"stack", "create", evil}, {"decide", "d", evil},
			{"kv", "get", evil}, {"kv", "get", "no" + evil}, {"ack", evil, evil}, {"--" + evil},
			{"txn", `{"then":[{"do":"get","key":` + string(quoted) + `},{"do":"listKeys"}]}`},
		} {
			shown := onTerminal(t, append([]string{form}, line...)...)
			if shown == "" || words.Escape(shown) != shown {
				t.Errorf("%s %q shows %q", form, line, shown)
			}
		}
	}
	var got struct{ Value string }
	shown := onTerminal(t, "--json", "kv", "get", "k"+evil)
	if err := json.Unmarshal([]byte(shown), &got); err != nil || got.Value != evil {
		t.Errorf("JSON on a terminal is %s: %v", shown, err)
	}
	onTerminal(t, "kv", "put", "two\nlines", "1\n2")
	if shown := onTerminal(t, "kv", "list", "--prefix", "two"); shown != `"two\nlines"`+"\n" {
		t.Errorf("a name with a newline is listed as %q", shown)
	}
	if shown := onTerminal(t, "kv", "get", "two\nlines"); shown != "1\n2\n" {
		t.Errorf("a value of two lines is shown as %q", shown)
	}
	var piped bytes.Buffer
	command.Run(app, []string{"kv", "list"}, nil, &piped, &piped)
	if want := "k" + evil + "\ntwo\nlines\n"; piped.String() != want {
		t.Errorf("a pipe gets %q, want %q", piped.String(), want)
	}
}

// A terminal shows the invisible characters of a name. A pipe and --json get them unchanged.
func TestTerminalShowsInvisibleCharacters(t *testing.T) {
	t.Setenv("DRYSTONE_ENDPOINTS", fakeNode(t, 1, "127.0.0.1:2", "127.0.0.1:3"))
	const name = "\ufeffjobs"
	onTerminal(t, "push", name, "x")
	onTerminal(t, "kv", "put", name+"-key", "x")
	for _, line := range []string{"stack list", "kv list", "kv list --quoted", "queues"} {
		args := strings.Fields(line)
		if shown := onTerminal(t, args...); !strings.Contains(shown, `"\ufeffjobs`) {
			t.Errorf("%s shows %+q", line, shown)
		}
		if shown := onTerminal(t, append(args, "--json")...); !strings.Contains(shown, name) {
			t.Errorf("%s --json shows %+q", line, shown)
		}
		var piped bytes.Buffer
		command.Run(app, args, nil, &piped, &piped)
		if !strings.Contains(piped.String(), name) {
			t.Errorf("%s sends %+q to a pipe", line, piped.String())
		}
	}
}

// completionCases have keys, what is typed after `kv get`, and the key that the command then gets.
var completionCases = []struct {
	keys        []string
	typed, want string
}{
	{[]string{"job$(touch ran)a", "job$(touch ran)b"}, "jo\t\t", ""},
	{[]string{"two`touch ran`;a", "two`touch ran`;b"}, "tw\tb\t", "two`touch ran`;b"},
	{[]string{`a b'c"d\e$f!g*[1-3]{x,y}&|<>#~ `}, "a\t", `a b'c"d\e$f!g*[1-3]{x,y}&|<>#~ `},
	{[]string{`b 'x' $(touch ran)'`}, "'b \t", `b 'x' $(touch ran)'`},
	{[]string{`c "x" $(touch ran)!y\"`}, "\"c \t", `c "x" $(touch ran)!y\"`},
	{[]string{"d:e=f@g h"}, "d:e=\t", "d:e=f@g h"},
	{[]string{"e f(1)", "e g"}, "e\\ f\t", "e f(1)"},
	{[]string{"fé日本 x", "f\x1b[2J"}, "f\t", "fé日本 x"},
	{[]string{"'quoted"}, "\\'\t", "'quoted"},
	{[]string{"~root"}, "\\~\t", "~root"},
	{[]string{"--json"}, "-- --j\t", "--json"},
	{[]string{"_activeHelp_ x"}, "_a\t", "_activeHelp_ x"},
	{nil, "$(touch ran) \t\t", ""},
}

// In real shells, the tab key runs nothing, and inserts a name so that the command gets it whole.
func TestCompletionInShells(t *testing.T) {
	node := fakeNode(t, 1, "127.0.0.1:2", "127.0.0.1:3")
	for i, c := range completionCases {
		for _, key := range c.keys {
			value := "wrong"
			if key == c.want {
				value = fmt.Sprint("value", i)
			}
			wantOK(t, "--endpoints", node, "kv", "put", "--", key, value)
		}
	}
	for _, s := range []struct{ shell, flags, setup string }{
		{"bash", "--norc -i", "EP=%s; . <(drystone completion bash)"},
		{"zsh", "-f -i", "EP=%s; autoload compinit; compinit -u -D; . <(drystone completion zsh)"},
		{"fish", "--no-config -i", "set EP %s; drystone completion fish | source"},
	} {
		t.Run(s.shell, func(t *testing.T) {
			slow.Needs(t, s.shell)
			sh := startShell(t, s.shell, strings.Fields(s.flags))
			sh.enter(fmt.Sprintf(s.setup, node))
			for i, c := range completionCases {
				end := "\x05\x15" // the line is deleted
				if c.want != "" {
					end = ""
				}
				shown := sh.enter("drystone --endpoints $EP kv ge\t" + c.typed + end)
				if c.want != "" && !strings.Contains(shown, fmt.Sprint("value", i)) {
					t.Errorf("%q does not get the key %q: %q", c.typed, c.want, shown)
				}
				if _, err := os.Stat(filepath.Join(sh.dir, "ran")); err == nil {
					t.Fatalf("%q ran a command: %q", c.typed, shown)
				}
			}
			if err := os.WriteFile(filepath.Join(sh.dir, "history.jsonl"), nil, 0o644); err != nil {
				t.Fatal(err)
			}
			if shown := sh.enter("drystone check hi\t"); !strings.Contains(shown, "history.jsonl") {
				t.Errorf("the name of a file is not completed: %q", shown)
			}
		})
	}
}

// shell is an interactive shell on a pseudo-terminal.
type shell struct {
	t      *testing.T
	dir    string
	screen *os.File
	lines  int
}

func startShell(t *testing.T, name string, flags []string) *shell {
	screen, tty := openTerminal(t)
	s := &shell{t: t, dir: t.TempDir(), screen: screen}
	ctx, cancel := context.WithCancel(context.Background())
	c := exec.CommandContext(ctx, name, flags...)
	c.Dir, c.Stdin, c.Stdout, c.Stderr = s.dir, tty, tty, tty
	c.Env = append(os.Environ(), "HOME="+s.dir, "TERM=dumb", "LC_ALL=C.UTF-8", "HISTFILE=/dev/null",
		"EDITOR=", "VISUAL=", "PS1=ready> ")
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cancel(); c.Wait() })
	return s
}

// enter types keys and Enter, and returns what the terminal shows until the next prompt.
func (s *shell) enter(keys string) string {
	s.lines++
	fmt.Fprintf(s.screen, "%s\nprintf 'end%%s\\n' %d\n", keys, s.lines)
	shown := s.until(fmt.Sprintf("end%d\r\n", s.lines))
	s.awaitPrompt()
	return shown
}

// awaitPrompt waits until the shell reads keys one by one again. Before that the terminal itself
// would act on the keys that edit a line.
func (s *shell) awaitPrompt() {
	raw, _ := s.screen.SyscallConn()
	deadline := time.After(proc.Timeout)
	for again := time.Tick(time.Millisecond); ; {
		var mode *unix.Termios
		raw.Control(func(fd uintptr) { mode, _ = unix.IoctlGetTermios(int(fd), unix.TCGETS) })
		if mode != nil && mode.Lflag&unix.ICANON == 0 {
			return
		}
		select {
		case <-again:
		case <-deadline:
			s.t.Fatal("the shell shows no prompt")
		}
	}
}

func (s *shell) until(text string) string {
	s.screen.SetReadDeadline(time.Now().Add(proc.Timeout))
	var shown []byte
	for buffer := make([]byte, 4096); !bytes.Contains(shown, []byte(text)); {
		n, err := s.screen.Read(buffer)
		if shown = append(shown, buffer[:n]...); err != nil {
			s.t.Fatalf("%q does not come: %v; the terminal shows %q", text, err, shown)
		}
	}
	return string(shown)
}

func TestTerminalShowsLockWait(t *testing.T) {
	t.Setenv("DRYSTONE_ENDPOINTS", fakeNode(t, 1, "127.0.0.1:2", "127.0.0.1:3"))
	onTerminal(t, "kv", "put", "l", "anna")
	notices := func(wait time.Duration) int {
		shown := onTerminal(t, "lock", "l", "--wait", wait.String(), "--", "true")
		return strings.Count(shown, `waiting for lock "l"`)
	}
	if notices(0) != 0 {
		t.Error("--wait 0 reports a wait")
	}
	// On a busy machine, a short wait may be over before the first reply.
	for wait := 100 * time.Millisecond; notices(wait) != 1; wait *= 4 {
		if wait > 5*time.Second {
			t.Fatal("the wait is not reported once")
		}
	}
}
