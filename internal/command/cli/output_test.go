package cli

import (
	"strings"
	"testing"

	"github.com/mattn/go-runewidth"
)

func TestTableAlignsByTerminalColumns(t *testing.T) {
	// The library sets this at the start in an East Asian locale.
	before := runewidth.DefaultCondition.EastAsianWidth
	runewidth.DefaultCondition.EastAsianWidth = true
	defer func() { runewidth.DefaultCondition.EastAsianWidth = before }()

	table := Table{Header: []string{"NAME", "SIZE"}}
	table.Add("注文確認", "1")
	table.Add("cafe\u0301", "2")
	table.Add("🙂", "3")
	table.Add("Привет", "4")
	var out strings.Builder
	table.Print(&out)
	want := "NAME      SIZE\n" +
		"注文確認  1\n" +
		"cafe\u0301      2\n" +
		"🙂        3\n" +
		"Привет    4\n"
	if out.String() != want {
		t.Errorf("the table is\n%s\nand not\n%s", out.String(), want)
	}
}
