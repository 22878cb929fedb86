package application

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// HoldUpgrades is the operation that changes the setting hold-upgrades. While the setting is true,
// the cluster acts as if one member still ran the previous release. No new operation, input field
// or upgrade is used, so every node can be rolled back to that release.
var HoldUpgrades = operation.Description{
	Name:    "settings/hold-upgrades",
	Summary: "Keep a new release's features disabled, so that nodes can roll back to the previous one",
	Role:    operation.Admin,
	Input:   `{"type": "boolean"}`,
	Output:  `{"type": "boolean"}`,
	Frees:   true,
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
	// A new cluster may still be waiting for all members to announce their releases before it chooses
	// its state's version. End that wait, because hold-upgrades keeps the cluster at its current
	// version, and so needs one to have been chosen.
	r.start()
	return strconv.AppendBool([]byte{replyResult}, r.Held)
}
