package transport

import (
	"bufio"
	"context"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// WhoIs asks the node at a peer address for its hello. The question contains nothing about this
// node and changes nothing. A node with a damaged data directory finds the others in this way.
func (s *Security) WhoIs(ctx context.Context, address string) (wire.Hello, error) {
	return s.whoIs(ctx, newResolver(ctx).dial, address)
}

// WhoIs is like Security.WhoIs, with the transport's own Dial and Security.
func (t *Transport) WhoIs(ctx context.Context, address string) (wire.Hello, error) {
	return t.config.Security.whoIs(ctx, t.config.Dial, address)
}

func (s *Security) whoIs(ctx context.Context, dial DialFunc, address string) (wire.Hello, error) {
	conn, err := s.dial(ctx, dial, address)
	if err != nil {
		return wire.Hello{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	question := wire.Hello{Protocol: wire.Protocol, Features: wire.FeatureJoin}
	if _, err := conn.Write(wire.AppendHelloFrame(nil, question)); err != nil {
		return wire.Hello{}, err
	}
	body, err := wire.ReadFrame(bufio.NewReader(conn), wire.MaxJoinBytes, nil)
	if err != nil {
		return wire.Hello{}, err
	}
	reply, err := wire.DecodeHelloReply(body)
	return reply.Hello, err
}
