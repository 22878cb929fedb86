package cli

import (
	"strings"
	"testing"
)

func TestTableAlignsByTerminalColumns(t *testing.T) {
	table := Table{Header: []string{"NAME", "SIZE"}}
	table.Add("注文確認", "1")
	table.Add("cafe\u0301", "2")
	table.Add("🙂", "3")
	var out strings.Builder
	table.Print(&out)
	want := "NAME      SIZE\n" +
		"注文確認  1\n" +
		"cafe\u0301      2\n" +
		"🙂        3\n"
	if out.String() != want {
		t.Errorf("the table is\n%s\nand not\n%s", out.String(), want)
	}
}
