package drystone

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	op "github.com/drystone-store/drystone/internal/operation"
)

// holdCall changes the setting hold-upgrades. While it is true, the cluster acts as if one member
// still ran the release before. So nothing new gets into the log, and every node can go back.
var holdCall = op.Description{
	Name:    "settings/hold-upgrades",
	Summary: "Keep a new release from beginning, so that nodes can go back to the one before",
	Input:   `{"type": "boolean"}`, Output: `{"type": "boolean"}`,
	ParseInput: func(body []byte) ([]byte, error) {
		var hold bool
		err := jsonvalue.Read(body, &hold)
		return codec.AppendBool([]byte{holdsUpgrades}, hold), err
	},
	FormatResult: answerOf,
}

// hold executes the command of holdCall.
func (p *programs) hold(encoded []byte) (reply []byte) {
	d := codec.NewDecoder(encoded)
	p.Held = d.Bool()
	p.begin() // so that there is a release to hold on to
	return strconv.AppendBool([]byte{hasResult}, p.Held)
}
