package goldenlog

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// expand returns every command that a pattern of testdata/commands.txt stands for.
func expand(pattern string, variables map[string]string) []string {
	commands := []string{""}
	for word := range strings.FieldsSeq(pattern) {
		if choices, found := variables[word]; found {
			word = choices
		}
		var longer []string
		for _, start := range commands {
			for choice := range strings.SplitSeq(word, "|") {
				longer = append(longer, strings.TrimSpace(start+" "+strings.ReplaceAll(choice, ",", " ")))
			}
		}
		commands = longer
	}
	return commands
}

// argumentsOf returns the words of an expanded command.
func argumentsOf(command string) (arguments [][]byte) {
	for word := range strings.FieldsSeq(command) {
		word, copies := cutCount(word, "@")
		word, length := cutCount(word, "^^")
		group := bytes.Split([]byte(strings.Repeat(word, length)), []byte("&"))
		arguments = append(arguments, slices.Repeat(group, copies)...)
	}
	return arguments
}

var repeatedString = regexp.MustCompile(`"[^"]*"(\^\^\d+)?@\d+`)

// expandJSON replaces "x"@9 with nine such strings, and "x"^^3@9 with nine strings "xxx".
func expandJSON(text string) string {
	return repeatedString.ReplaceAllStringFunc(text, func(word string) string {
		word, copies := cutCount(word, "@")
		word, length := cutCount(word, "^^")
		element := `"` + strings.Repeat(strings.Trim(word, `"`), length) + `"`
		return strings.Join(slices.Repeat([]string{element}, copies), ", ")
	})
}

func cutCount(word, separator string) (string, int) {
	if word, count, found := strings.Cut(word, separator); found {
		return word, must(strconv.Atoi(count))
	}
	return word, 1
}
