package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
)

// selector is the environment variable that selects a mutant at run time. Recompiling a program for
// a change to package raft usually takes longer than detecting the mutant. So each program is built
// only once, as a combined program that contains all mutants.
const selector = "MUTANT"

// selecting makes c run a combined program with the mutant id, or with no mutant if id is "". It
// returns c.
func selecting(id string, c *exec.Cmd) *exec.Cmd {
	c.Env = append(os.Environ(), selector+"="+id)
	return c
}

// withAll returns the changed source files of a combined program, which contains all the mutants.
// Each mutated function begins with one if statement for each of its mutants, which runs the
// mutated body if that mutant is selected. The fields that a mutant adds to a struct are always
// present.
func (t *tree) withAll(mutants []mutant) (map[string]string, error) {
	var all []change
	switches := map[string]string{} // the declarations of the mutants' bool variables, by directory
	for i := range mutants {
		m := &mutants[i]
		changes, err := t.changesOf(m)
		if err != nil {
			return nil, err
		}
		byFunction, dirs := map[*declaration][]change{}, map[string]bool{}
		for _, c := range changes {
			switch dirs[path.Dir(c.in.file)] = true; {
			case c.in.body > 0 && c.from > c.in.body:
				byFunction[c.in] = append(byFunction[c.in], c)
			case c.in.isStruct && onlyAdds(t.texts[c.in.file][c.from:c.to], c.new):
				all = append(all, c)
			default:
				return nil, fmt.Errorf("%s: %s: a mutant can only change the body of a function, or "+
					"add fields to a struct", m.id, c.in.name)
			}
		}
		for d, changes := range byFunction {
			branch, err := t.branch(m, d, changes)
			if err != nil {
				return nil, err
			}
			all = append(all, change{d, d.body + 1, d.body + 1, branch})
		}
		for dir := range dirs {
			switches[dir] += fmt.Sprintf("var mutant%s = os.Getenv(%q) == %[1]q\n", m.id, selector)
		}
	}
	files, err := t.apply(all)
	if err != nil {
		return nil, err
	}
	for dir, declarations := range switches {
		files[dir+"/mutants.go"] = "package " + path.Base(dir) + "\nimport \"os\"\n" + declarations
	}
	return files, nil
}

func onlyAdds(old, new string) bool {
	was, is := lexemes(old), lexemes(new)
	return len(is) > len(was) && sameCode(was, is[:len(was)])
}

// branch returns a statement that runs a function's changed body if the mutant is selected.
func (t *tree) branch(m *mutant, d *declaration, changes []change) (string, error) {
	files, err := t.apply(changes)
	if err != nil {
		return "", fmt.Errorf("%s: %w", m.id, err)
	}
	text := files[d.file]
	body := text[d.body : d.to+len(text)-len(t.texts[d.file])]
	if d.results == "" {
		return fmt.Sprintf("if mutant%s { func() %s(); return };", m.id, body), nil
	}
	return fmt.Sprintf("if mutant%s { return func() %s %s() };", m.id, d.results, body), nil
}
