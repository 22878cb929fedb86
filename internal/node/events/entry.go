package events

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

const (
	// largeEntry is from how many bytes on nobody looks into an entry.
	largeEntry = 16 << 10
	// requestsTold is how many requests of an entry are told.
	requestsTold = 3
)

// EntryText says what an entry of the log does, in words for each command.
func EntryText(e *raft.Entry, command func([]byte) string) string {
	switch e.Kind {
	case raft.EntryNoop:
		return "no-op of a new leader"
	case raft.EntryConfig:
		m, err := raft.DecodeMembers(e.Data)
		if err != nil {
			return ""
		}
		return "members " + m.String()
	}
	if len(e.Data) >= largeEntry {
		return fmt.Sprintf("%d KiB of requests", len(e.Data)>>10)
	}
	entry, err := api.DecodeEntry(e.Data)
	if err != nil {
		return ""
	}
	var told []string
	more := 0
	for _, encoded := range entry.Batches {
		batch, err := api.DecodeBatch(encoded)
		if err != nil {
			return ""
		}
		for i := range batch.Requests {
			if len(told) < requestsTold {
				told = append(told, requestText(&batch.Requests[i], command))
			} else {
				more++
			}
		}
	}
	switch {
	case more > 0:
		told = append(told, fmt.Sprintf("%d more", more))
	case len(told) > 0:
	case entry.Raise > 0:
		return fmt.Sprintf("cluster version %d", entry.Raise)
	default:
		return "time"
	}
	return strings.Join(told, ", ")
}

var requestTexts = map[api.RequestKind]string{
	api.SettingsCommand: "change settings", api.OpenSession: "open session",
	api.KeepSession: "keep session", api.CloseSession: "close session",
	api.FenceRequest: "fence request", api.FreeRequest: "free request",
}

func requestText(r *api.Request, command func([]byte) string) string {
	if text, ok := requestTexts[r.Kind]; ok {
		return text
	}
	if r.Kind == api.CommandList {
		return fmt.Sprintf("batch of %d commands", api.CountList(r.Command))
	}
	text := ""
	if command != nil {
		text = command(r.Command)
	}
	if text == "" {
		return fmt.Sprintf("command of %d bytes", len(r.Command))
	}
	return text
}
