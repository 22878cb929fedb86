package servecmd

import (
	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/manual"
)

// groupFlags sorts the flags of serve by topic, for the help and the manual. Within a topic, the
// most commonly needed flags come first. The serve command of a service does not have all of the
// flags named here.
func groupFlags(c *cobra.Command) {
	manual.GroupFlags(c, "Everyday flags",
		"id", "cluster", "dir", "http", "port", "resp", "certs", "config")
	manual.GroupFlags(c, "Membership",
		"join", "name", "non-voter", "stop-wait", "hold-upgrades")
	manual.GroupFlags(c, "Addresses",
		"peer", "advertise-peer", "advertise-http", "advertise-resp", "hostname", "sentinel",
		"advertise-sentinel")
	manual.GroupFlags(c, "Security",
		"tokens", "tls-cert", "tls-key", "client-ca", "peer-cert", "peer-key", "peer-ca",
		"allow-plain", "insecure-bind", "enable-faults")
	manual.GroupFlags(c, "Storage",
		"backup-to", "backup-every", "backup-keep", "self-repair", "unsafe-no-fsync")
	manual.GroupFlags(c, "Limits",
		"max-data-bytes", "max-value-bytes", "request-retention", "max-requests-bytes",
		"max-sessions", "session-ttl", "max-script-steps", "max-script-bytes", "max-inflight-bytes")
	manual.GroupFlags(c, "Logs and metrics",
		"log-level", "log-format", "queue-metrics")
	manual.GroupFlags(c, "Tuning",
		"resp-wait", "heartbeat", "election", "disk-timeout", "snapshot-entries", "snapshot-bytes",
		"trailing-bytes", "segment-bytes", "engine")
	manual.HideGlobalFlags(c) // the global flags concern only client commands
}
