package faults

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// ordinaryScripts each run the script "step" in another way.
var ordinaryScripts = [][2]string{
	{"plain", `sh step`},
	{"pipe", `sh step | sort -r | cat`},
	{"substitution", `seq 50000 | tee >(gzip -9 | { sleep 0.1; gunzip; } | cksum >&3) >/dev/null; sh step >log`},
	{"wait", `sh step & wait $!`},
	{"background", `(while kill -0 $$; do sleep 0.05; done; echo late) & sh step`},
	{"xargs", `echo step /dev/null /dev/null | xargs -n1 -P3 sh`},
	// After SIGINT, make either dies or exits with 2, also under flock(1).
	{"make", `printf 'all: a b\na:;@sh step\nb:;@true\n' | MAKEFLAGS= make -s -j2 -f - || exit 130`},
	{"timeout", `timeout 1h sh step`},
	{"orphan", `(env -i timeout 1h sh step &) | cat`},
	{"trap", `trap 'echo cleanup' EXIT; trap 'exit 9' TERM INT; sh step`},
	{"exec", `exec 4>&1 >log 2>&1 </dev/null; exec sh step >&4`},
	{"capture", `x=$(sh step); echo "got $x"`},
}

// A scriptEnding is the last line of a script, or a signal while its step hangs.
type scriptEnding struct {
	name, line string
	signal     syscall.Signal
}

var scriptEndings = []scriptEnding{
	{"success", "exit 0", 0}, {"failure", "exit 7", 0}, {"crash", "kill -9 $$", 0},
	{"SIGTERM", "exit", syscall.SIGTERM}, {"SIGINT", "exit", syscall.SIGINT},
	{"lost", "exit", syscall.SIGTERM}, {"SIGKILL", "exit", syscall.SIGKILL},
}

// Scripts have the same output and status under flock(1), lock and work, except as
// `lock --help` describes. The small form ends each script in one way.
func TestSupervisedScripts(t *testing.T) {
	slow.Needs(t, "flock", "bash", "make", "timeout", "xargs", "gzip")
	t.Parallel()
	proc.AllowInterrupts()
	cluster := newWorkshop(t)
	for i, script := range ordinaryScripts {
		for k, ending := range scriptEndings {
			if !*supervisedFull && k != (i+5)%len(scriptEndings) {
				continue
			}
			t.Run(script[0]+"/"+ending.name, func(t *testing.T) {
				t.Parallel()
				run := func(tool string) (string, int) {
					w := *cluster
					w.t, w.dir = t, t.TempDir()
					return w.runScript(tool, script[1], ending)
				}
				want, flockStatus := run("flock")
				for _, tool := range []string{"lock", "work"} {
					wantStatus := flockStatus
					switch {
					case tool == "work" && ending.signal == syscall.SIGINT:
						continue // for a worker it is the same as SIGTERM
					case tool == "work" && ending.signal == syscall.SIGTERM:
						wantStatus = 0 // the worker's, because the job has none
					case ending.name == "lost":
						wantStatus = 3
					}
					if got, status := run(tool); got != want || status != wantStatus {
						t.Errorf("%s: %q and status %d, want %q and %d", tool, got, status, want, wantStatus)
					}
				}
			})
		}
	}
}

// runScript returns a script's output, and its status as a shell or a worker's log shows it.
func (w *workshop) runScript(tool, script string, ending scriptEnding) (string, int) {
	ctx, cancel := context.WithTimeout(w.t.Context(), proc.Timeout)
	defer cancel()
	name, step := tool+strings.ReplaceAll(w.t.Name(), "/", "-"), "echo one; echo two"
	drystone := func(args ...string) { w.check(w.command(ctx, args...).Run()) }
	// A signal for the script's group does not reach a step in another group, nor SIGINT one after &.
	shielded := strings.Contains(script, "timeout") ||
		ending.signal == syscall.SIGINT && strings.Contains(script, "step &")
	if ending.signal != 0 {
		step = "echo one; echo $$ >pids; exec sleep 600"
		script = strings.NewReplacer(">&3", ">sum", "| cat", "| cat >log").Replace(script) // racy output
	}
	w.check(os.WriteFile(filepath.Join(w.dir, "step"), []byte(step), 0o600))
	ttl, grace := "1m", "1m"
	if ending.name == "lost" {
		ttl = "6s"
	}
	if shielded && ending.signal != 0 {
		grace = "200ms"
	}
	cmd := w.command(ctx, "lock", name, "--ttl", ttl, "--grace", grace, "--")
	switch tool {
	case "flock":
		cmd.Path, _ = exec.LookPath("flock")
		cmd.Args = []string{"flock", "--no-fork", "file"} // so that the status is always the script's
	case "work":
		drystone("push", name, "job")
		cmd = w.command(ctx, "work", name, "--lease", ttl, "--grace", grace, "--until-empty",
			"--max-deliveries", "1", "--drain-timeout", "1ms", "--")
	}
	cmd.Args = append(cmd.Args, "bash", "-c", "exec 3>&1; "+script+"\n"+ending.line)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &stdout, &stderr, proc.Timeout
	cmd.SysProcAttr.Setsid = true
	w.check(cmd.Start())
	if ending.signal != 0 {
		var pid int
		w.await("the step hangs", func() bool {
			pid, _ = strconv.Atoi(strings.Join(w.lines("pids"), ""))
			program, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
			return string(program) == "sleep\n"
		})
		switch {
		case ending.name != "lost" || tool == "flock":
			w.check(syscall.Kill(-cmd.Process.Pid, ending.signal))
		case tool == "lock":
			drystone("kv", "delete", name)
		default:
			drystone("stack", "delete", name)
		}
		// flock(1) and a killed supervisor leave such a step running. After SIGINT, bash waits for it.
		if shielded && (tool == "flock" || ending.signal == syscall.SIGKILL ||
			ending.signal == syscall.SIGINT && strings.HasPrefix(script, "timeout")) {
			if ending.signal != syscall.SIGINT || !strings.HasPrefix(script, "timeout") {
				w.await("the script ends", func() bool {
					_, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", cmd.Process.Pid))
					return err != nil
				})
			}
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	cmd.Wait() // also for each process that has the output open
	w.check(ctx.Err())
	w.awaitEnded("pids")
	status := cmd.ProcessState.Sys().(syscall.WaitStatus)
	logged := regexp.MustCompile(`\): (?:exit status (\d+)|killed by SIGKILL)`).
		FindStringSubmatch(stderr.String())
	switch {
	case status.Signaled():
		return stdout.String(), 128 + int(status.Signal())
	case logged == nil:
		return stdout.String(), status.ExitStatus()
	case logged[1] == "":
		return stdout.String(), 128 + int(syscall.SIGKILL)
	}
	n, _ := strconv.Atoi(logged[1])
	return stdout.String(), n
}

// A command reaches its supervisor's cluster from any directory. Its end affects neither a daemon,
// nor another job's orphan, nor a child that the supervisor has inherited.
func TestSupervisedSurroundings(t *testing.T) {
	slow.Needs(t, "bash", "setsid", "timeout")
	t.Parallel()
	certs := proc.NewCerts(t)
	c := proc.StartSecure(t, proc.Options{Nodes: 1}, certs)
	ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", `mkfifo a b
"$0" "$@" lock l --grace 1h -- sh -c 'setsid cat a & cd /; "$0" push jobs 1 2 3' "$0"
echo daemon >a
(timeout 1m cat b & until [ $(cut -d' ' -f5 /proc/$!/stat) = $! ]; do sleep 0.01; done
	exec "$0" "$@" lock l --grace 0 -- true)
echo inherited >b
mkfifo c
"$0" "$@" work jobs --until-empty --concurrency 2 --grace 0 -- sh -c 'case $(cat) in
	1) (timeout 1m sh -c "touch began; cat c" &) | cat ;;
	2) until [ -e began ]; do sleep 0.01; done; timeout 1m sleep 60 & ;;
	3) echo orphan >c; cd /; "$0" decide d reached ;;
esac' "$0"`, proc.Binary(t),
		"--endpoints", c.Node(1).HTTP, "--token", certs.Token, "--ca", "certs/ca.pem")
	cmd.Dir, cmd.WaitDelay = filepath.Dir(certs.Dir), proc.Timeout
	out, err := cmd.CombinedOutput()
	for _, want := range []string{"daemon\n", "inherited\n", "orphan\n", "reached", "left processes"} {
		if err != nil || !bytes.Contains(out, []byte(want)) {
			t.Fatalf("want %q: %v\n%s", want, err, out)
		}
	}
}

// neighbourJob starts steps that leave its process group, and waits until the file NAME.end exists.
// One step is an orphan without an environment, one loses its group's leader, and one joins the
// worker's group, or stays in the job's if that is in another session. One is an orphan that has
// lost its tag. The file NAME.signals gets a line for each SIGTERM.
const neighbourJob = `read name
export name WORKER=$PPID
trap 'echo job >>$name.signals' TERM
(env -i timeout 1h sh step $name &)
bash -c 'ulimit -Sx hard; timeout 1h sh step $name &'
bash -c 'set -m; (sh step $name &) & wait'
perl -e 'setpgrp(0, getpgrp($ENV{WORKER})); exec @ARGV' sh step $name &
until [ -e $name.end ]; do sleep 0.02; done`

const neighbourStep = `trap 'echo step >>$1.signals; exit' TERM
echo $$ >>$1.pids
while :; do sleep 0.1; done`

// The end of one job ends all its steps, and signals no other job. That also holds where a hard
// limit makes the worker give each job a session.
func TestSupervisedNeighbours(t *testing.T) {
	slow.Needs(t, "bash", "timeout", "perl")
	t.Parallel()
	cluster := newWorkshop(t)
	for stack, limit := range map[string]string{"tags": "unlimited", "sessions": "1000"} {
		t.Run(stack, func(t *testing.T) {
			t.Parallel()
			w := *cluster
			w.t = t
			w.dir = t.TempDir()
			w.check(os.WriteFile(filepath.Join(w.dir, "step"), []byte(neighbourStep), 0o600))
			w.check(w.command(t.Context(), "push", stack, "a", "b", "c", "d").Run())
			worker := w.command(t.Context(), "work", stack, "--concurrency", "4", "--until-empty",
				"--grace", "200ms", "--", "sh", "-c", neighbourJob)
			worker.Args = append([]string{"bash", "-c", `ulimit -x $0; exec "$@"`, limit}, worker.Args...)
			worker.Path, _ = exec.LookPath("bash")
			worker.SysProcAttr.Setpgid = true
			w.check(worker.Start())
			running := []string{"a", "b", "c", "d"}
			for _, job := range running {
				w.await("the steps start", func() bool { return len(w.lines(job+".pids")) == 4 })
			}
			for i, job := range running {
				w.check(os.WriteFile(filepath.Join(w.dir, job+".end"), nil, 0o600))
				w.awaitEnded(job + ".pids")
				for _, other := range running[i+1:] {
					if signals := w.lines(other + ".signals"); len(signals) > 0 {
						t.Errorf("the end of job %s has signalled job %s: %v", job, other, signals)
					}
					for _, pid := range w.lines(other + ".pids") {
						if dir, _ := os.Readlink("/proc/" + pid + "/cwd"); dir != w.dir {
							t.Errorf("the end of job %s has ended a step of job %s", job, other)
						}
					}
				}
			}
			w.check(worker.Wait())
		})
	}
}

// Stopping a job ends its steps, although it has reset its limits and so has lost its tag. The
// steps have no environment, and have left the job's process group. One of them is an orphan.
func TestSupervisedResetLimits(t *testing.T) {
	slow.Needs(t, "bash", "timeout")
	t.Parallel()
	w := newWorkshop(t)
	w.push("job", 1)
	worker := w.spawn("work", "jobs", "--drain-timeout", "1ms", "--", "bash", "-c", `ulimit -Sx hard
		step='echo $$ >>pids; exec sleep 600'
		(env -i timeout 1h sh -c "$step" &)
		env -i timeout 1h sh -c "$step"; true`)
	w.await("the steps have started", func() bool { return len(w.lines("pids")) == 2 })
	w.check(worker.Process.Signal(syscall.SIGTERM))
	w.check(worker.Wait())
	w.awaitEnded("pids")
}

// A command can make itself the leader of a process group, in order to signal its children.
func TestSupervisedSetpgid(t *testing.T) {
	slow.Needs(t, "perl")
	t.Parallel()
	w := newWorkshop(t)
	w.push("job", 1)
	for _, args := range [][]string{
		{"lock", "l"}, {"work", "jobs", "--until-empty", "--max-deliveries", "1"},
	} {
		args = append(args, "--", "perl", "-e", `setpgrp(0, 0) or die $!; print "done"`)
		if out, err := w.command(t.Context(), args...).CombinedOutput(); string(out) != "done" {
			t.Errorf("%s: %v: %s", args[0], err, out)
		}
	}
}
