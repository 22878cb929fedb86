// Package scenario reads scenarios: texts that say, line by line, what happens to a simulated
// cluster. Package sim says which lines there are, and plays them. README.md describes the
// language.
package scenario

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Scenario is a text that was read.
type Scenario struct {
	Name     string
	Title    string // the first line of its comment
	Settings []Line
	Steps    []Line
}

// Line is what a line says, sorted by the words of its form.
type Line struct {
	Number  int
	Text    string
	Part    string        // the label of the part that this step begins, such as "(a)"; or empty
	Form    int           // which of those that Parse got
	At      time.Duration // it waits until so long after the first step began; 0: it does not
	Nodes   [][]string    // NODE and NODES, one after the other: n1, leader, or a name
	Names   []string      // NAME and REQUEST, or several
	Values  []string      // VALUE, VALUES and OUTCOMES
	Count   int           // SIZE, NEXT and numbers
	Time    time.Duration // 0: it was left out
	options []string
}

// Has says whether the line has a word that may be left out.
func (l *Line) Has(option string) bool { return slices.Contains(l.options, option) }

// partLabel returns the label with which a comment begins, such as "(a)", or "" if it has none.
func partLabel(comment string) string {
	word, _, _ := strings.Cut(strings.TrimSpace(comment), " ")
	if len(word) == 3 && word[0] == '(' && word[1] >= 'a' && word[1] <= 'z' && word[2] == ')' {
		return word
	}
	return ""
}

// Parse reads a text. Its first lines are settings, the others steps. Each has one of the given
// forms; if several fit, the first counts. An error names the line and says what would be right.
//
// In a form, `capitals` stand for other words, and 1..7 for a number from 1 to 7. What is in
// brackets may be left out; with dots behind them it may be repeated. All other words stand for
// themselves.
func Parse(name, text string, settings, steps []string) (*Scenario, error) {
	s := &Scenario{Name: name}
	p := parser{nodes: defaultNodes, names: map[string]string{}}
	part := ""
	for i, text := range strings.Split(text, "\n") {
		text, comment, _ := strings.Cut(text, "#")
		if s.Title == "" && len(s.Steps) == 0 {
			s.Title = strings.TrimSpace(comment)
		}
		if label := partLabel(comment); label != "" {
			part = label
		}
		line := Line{Number: i + 1, Text: strings.Join(strings.Fields(text), " ")}
		if line.Text == "" {
			continue
		}
		var err error
		p.attempts = attempts{}
		if x, ok := p.find(line, "", settings); ok && len(s.Steps) > 0 {
			err = errors.New("settings must come before the first step")
		} else if ok {
			s.Settings = append(s.Settings, x)
		} else if x, ok := p.find(line, "[at MOMENT] ", steps); ok {
			x.Part = part
			part = ""
			s.Steps = append(s.Steps, x)
		} else {
			err = p.mistake(strings.Fields(text))
		}
		if err != nil {
			return nil, fmt.Errorf("%s.txt:%d: %s: %w", name, line.Number, line.Text, err)
		}
	}
	switch {
	case s.Title == "":
		return nil, fmt.Errorf("%s.txt: a scenario must begin with a comment that describes it", name)
	case len(s.Steps) == 0:
		return nil, fmt.Errorf("%s.txt: the scenario has no steps", name)
	}
	return s, nil
}
