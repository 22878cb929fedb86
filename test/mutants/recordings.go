package main

import (
	"bytes"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// record runs the program test/recordings, which writes the web page's recordings below dir. It
// runs the program once unchanged, and then once with each mutant whose ID the first run has
// printed.
func record(code *tree, all []mutant, temp, dir string) error {
	run := func(overlay string, args ...string) (string, error) {
		var stderr bytes.Buffer
		c := exec.Command("go", append([]string{"run", "-overlay=" + overlay,
			"./test/recordings", "-o", dir}, args...)...)
		c.Dir, c.Stderr = code.root, &stderr
		out, err := c.Output()
		if err != nil {
			return "", fmt.Errorf("record: %w\n%s", err, bytes.TrimSpace(stderr.Bytes()))
		}
		return string(out), nil
	}
	ids, err := run("")
	if err != nil {
		return err
	}
	for id := range strings.FieldsSeq(ids) {
		i := slices.IndexFunc(all, func(m mutant) bool { return m.id == id })
		if i < 0 {
			return fmt.Errorf("there is no mutant %q", id)
		}
		overlay, _, err := code.overlay(temp, &all[i])
		if err != nil {
			return err
		}
		bug := all[i].hunks[0]
		_, err = run(overlay, "-mutant", id, "-function", bug.name, "-old", bug.old, "-new", bug.new)
		if err != nil {
			return err
		}
	}
	return nil
}
