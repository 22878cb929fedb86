package main

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func runLine(t *testing.T, line string, wantStatus int) (stdout, stderr string) {
	t.Helper()
	return runOffline(t, wantStatus, strings.Fields(line)...)
}

// helpSection returns the lines of a help text between a title and the next empty line.
func helpSection(help, title string) string {
	_, rest, _ := strings.Cut(help, "\n"+title+"\n")
	section, _, _ := strings.Cut(rest, "\n\n")
	return section
}

func TestHelpFitsIn80Columns(t *testing.T) {
	slow.Long(t)
	manual, _ := runLine(t, "__manual", cli.ExitOK)
	var pages map[string]string
	if err := json.Unmarshal([]byte(manual), &pages); err != nil || len(pages) < 50 {
		t.Fatalf("%d man pages, %v", len(pages), err)
	}
	for page := range pages {
		path := strings.Join(strings.Split(strings.TrimSuffix(page, ".1"), "-")[1:], " ")
		help, warning := runLine(t, path+" --help", cli.ExitOK)
		if warning != "" {
			t.Errorf("drystone %s --help: %s", path, warning)
		}
		for line := range strings.SplitSeq(help, "\n") {
			if utf8.RuneCountInString(line) > 80 {
				t.Errorf("drystone %s --help has a line that is too wide:\n%s", path, line)
			}
		}
	}
}

func TestHelpGroupsEveryFlagOfServe(t *testing.T) {
	help, _ := runLine(t, "serve --help", cli.ExitOK)
	if other := helpSection(help, "Other flags:"); other != "  -h, --help  help for serve\n" {
		t.Errorf("each flag of serve needs a group in servecmd.groupFlags:\n%s", other)
	}
	if !strings.Contains(helpSection(help, "Everyday flags:"), "--cluster ") {
		t.Errorf("--cluster is not an everyday flag:\n%s", help)
	}
}

func TestHelpOfServeOmitsClientFlags(t *testing.T) {
	// A flag that serve did not accept would make this a usage error.
	help, _ := runLine(t, "serve --endpoints a:1 --json --key k --timeout 1s --token t --ca c "+
		"--client-cert c --help", cli.ExitOK)
	clientFlag := regexp.MustCompile(`--(endpoints|json|key|timeout|token|ca|client-cert) `)
	if found := clientFlag.FindString(help); found != "" {
		t.Errorf("the help of serve lists %s", found)
	}
}

func TestHelpGroupsQueueCommands(t *testing.T) {
	help, _ := runLine(t, "--help", cli.ExitOK)
	section := helpSection(help, "Work with queues:")
	for _, name := range []string{"work", "queues", "reserve", "ack", "dead", "pause"} {
		if !strings.Contains(section, "  "+name+"  ") {
			t.Errorf("the commands for queues lack %s:\n%s", name, section)
		}
	}
}

func TestSuggestions(t *testing.T) {
	slow.Long(t)
	for line, want := range map[string]string{
		"stack push jobs 1":        "drystone push",
		"stack pop jobs --count 2": "drystone pop",
		"kv push jobs 1":           "drystone push",
		"member status":            "drystone status",
		"settings status":          "drystone status",
		"dev push jobs 1":          "drystone push",
		"queue work jobs -- cat":   "queues or requeue",
		"queues work jobs --lease": "drystone work",
		"job ack jobs 1":           "drystone ack",
		"put a b --ttl 1s":         "kv put",
		"put status ok":            "kv put",
		"replace 2":                "member replace",
		"stacks list":              "stack or status",
		"node replace 2":           "",
		"psuh work 1":              "push",
		"kv set a b":               "put",
		"set a b":                  "kv put or settings set",
		"key set a b":              "kv",
		"enqueue jobs 1":           "push",
		"stack dequeue jobs":       "drystone pop --bottom",
		"unpause jobs":             "resume",
		"RPUSH jobs 1":             "push --bottom",
		"stack del jobs":           "delete",
		"stack remove jobs":        "",
		"stack stack":              "",
	} {
		_, message := runLine(t, line, cli.ExitUsage)
		_, got, _ := strings.Cut(message, "; did you mean ")
		if got, _, _ = strings.Cut(got, "?"); got != want {
			t.Errorf("drystone %s suggests %q, want %q: %s", line, got, want, message)
		}
	}
}

func TestSynonymsNameCommands(t *testing.T) {
	slow.Long(t)
	for command, words := range synonyms {
		for _, entry := range words {
			word, flags, _ := strings.Cut(entry, " ")
			_, message := runLine(t, word, cli.ExitUsage)
			if !strings.Contains(message, strings.TrimSpace("mean "+command+" "+flags)) {
				t.Errorf("%s does not suggest %s: %s", word, command, message)
			}
		}
	}
}

func TestSuggestionsAfterHelp(t *testing.T) {
	for line, want := range map[string]string{
		"stack push --help": "did you mean drystone push?",
		"help put":          "did you mean kv put?",
	} {
		if _, warning := runLine(t, line, cli.ExitOK); !strings.Contains(warning, want) {
			t.Errorf("drystone %s warns %q, want %q", line, warning, want)
		}
	}
}
