package application

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	"github.com/drystone-store/drystone/internal/operation"
)

// HoldUpgrades changes the setting hold-upgrades. While the setting is true, the cluster acts as if
// one member still ran the previous release. No new feature enters the log, so every node can be
// rolled back to that release.
var HoldUpgrades = operation.Description{
	Name:    "settings/hold-upgrades",
	Summary: "Keep a new release's features disabled, so that nodes can roll back to the previous one",
	Input:   `{"type": "boolean"}`,
	Output:  `{"type": "boolean"}`,
	ParseInput: func(body []byte) ([]byte, error) {
		var hold bool
		err := jsonvalue.Read(body, &hold)
		return codec.AppendBool([]byte{kindHold}, hold), err
	},
	FormatResult: FormatResult,
}

// setHold executes a kindHold command, which changes the setting hold-upgrades.
func (r *releases) setHold(encoded []byte) (reply []byte) {
	d := codec.NewDecoder(encoded)
	r.Held = d.Bool()
	// A new cluster may not have agreed on its first version yet. Make it do so now, so that there is
	// a version to hold it at.
	r.start()
	return strconv.AppendBool([]byte{replyResult}, r.Held)
}
