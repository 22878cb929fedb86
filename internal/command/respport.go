package command

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/bind"
)

// respFlags are the flags of serve for the port of the Redis protocol.
type respFlags struct {
	listen, advertise string // "" if there is no such port
	optional          bool   // a busy port is only a warning
	wait              time.Duration

	sentinel, advertiseSentinel string // of the port that is only a sentinel
}

const minRESPWait, maxRESPWait = time.Second, 10 * time.Minute

func (r *respFlags) register(fs *pflag.FlagSet) {
	fs.StringVar(&r.listen, "resp", "", "address to listen on for the Redis protocol, such as "+
		"127.0.0.1:6379, or off (default off)")
	fs.StringVar(&r.advertise, "advertise-resp", "", "Redis address to advertise to clients and "+
		"nodes (default the listen address)")
	fs.DurationVar(&r.wait, "resp-wait", 0, "in an outage, let Redis commands wait this long, and "+
		"then close their connection; use 20s for Celery, RQ and Sidekiq (default off)")
	fs.StringVar(&r.sentinel, "sentinel", "", "address of a further port that is only a Redis "+
		"sentinel, such as 127.0.0.1:26379, for StackExchange.Redis, or off (default off)")
	fs.StringVar(&r.advertiseSentinel, "advertise-sentinel", "", "address of that port to advertise "+
		"to clients and nodes (default the listen address)")
	fs.BoolVar(&r.optional, "resp-if-free", false, "")
	_ = fs.MarkHidden("resp-if-free") // only dev uses it, for its nodes
	ZeroMeansDefault(fs, "resp", "advertise-resp", "resp-wait", "sentinel", "advertise-sentinel")
}

// check brings all addresses into the form HOST:PORT.
func (r *respFlags) check() error {
	if r.wait != 0 && (r.wait < minRESPWait || r.wait > maxRESPWait) {
		return Usagef("--resp-wait must be from 1s to 10m, or 0 for off; it is %v", r.wait)
	}
	if err := checkPort("resp", &r.listen, &r.advertise); err != nil {
		return err
	}
	if err := checkPort("sentinel", &r.sentinel, &r.advertiseSentinel); err != nil {
		return err
	}
	switch {
	case r.sentinel == "":
	case r.listen == "":
		return Usagef("--sentinel requires --resp")
	case r.sentinel == r.listen:
		return Usagef("--sentinel needs another port than --resp; both are %s", r.listen)
	}
	return nil
}

// checkPort normalizes the values of the flags --NAME and --advertise-NAME.
func checkPort(name string, listen, advertise *string) (err error) {
	if strings.EqualFold(strings.TrimSpace(*listen), "off") {
		*listen, *advertise = "", ""
	}
	if *listen == "" && *advertise != "" {
		return Usagef("--advertise-%s requires --%s", name, name)
	}
	for i, address := range []*string{listen, advertise} {
		if *address == "" {
			continue
		}
		bare := strings.TrimPrefix(strings.TrimPrefix(*address, "redis://"), "rediss://")
		if *address, err = peerAddress(bare); err != nil {
			return Usagef("%s%s %v", [...]string{"--", "--advertise-"}[i], name, err)
		}
	}
	return nil
}

// listenForRESP opens the port of the Redis protocol. It returns nil if the node has none.
func (s *running) listenForRESP(ctx context.Context) (net.Listener, error) {
	r := &s.flags.resp
	switch {
	case r.listen == "":
		return nil, nil
	case !r.optional:
		return bind.Listen(ctx, "Redis", r.listen, s.waits)
	}
	l, err := net.Listen("tcp", r.listen)
	if err != nil {
		s.log.Warn("the Redis port is in use, so this node serves only HTTP", "resp", r.listen)
		return nil, nil
	}
	return l, nil
}
