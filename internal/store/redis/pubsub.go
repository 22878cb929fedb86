package redis

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

const kindPublish execution.Kind = 110

// MaxChannelBytes bounds the name of a channel, which may be empty.
const MaxChannelBytes = keyspace.MaxNameBytes

// ErrLongChannel is the reply to a channel name that is longer than MaxChannelBytes.
var ErrLongChannel = ReplyError(fmt.Sprintf("ERR a channel may have at most %d bytes",
	MaxChannelBytes))

// SentinelChannels are the channels of Redis Sentinel's events. Clients learn the address of their
// server from these channels, so publishing to them is forbidden. Cluster version 5 has fixed this
// list, so changing it needs a new version.
var SentinelChannels = strings.Fields(`+switch-master +reset-master +sdown -sdown +odown -odown
	+slave +replica +sentinel -dup-sentinel +reboot +role-change -role-change +new-epoch +tilt -tilt
	+monitor -monitor +set +try-failover +vote-for-leader +elected-leader +selected-slave
	+promoted-slave +convert-to-slave +fix-slave-config +config-update-from +redirect-to-master
	+slave-reconf-sent +slave-reconf-inprog +slave-reconf-done +replica-reconf-done +failover-detected
	+failover-state-select-slave +failover-state-send-slaveof-noone +failover-state-wait-promotion
	+failover-state-reconf-slaves +failover-end +failover-end-for-timeout __sentinel__:hello`)

// PubsubOperations has the operation of PUBLISH.
var PubsubOperations = func() []*execution.Operation {
	o := DeclareWrite(kindPublish, "publish", publish, 0)
	o.MinVersion = api.PubSubSince
	return []*execution.Operation{o}
}()

// Publish sends a message to a channel. Each node delivers the message to its own subscribers when
// it applies the operation. Publish changes no data, and its reply has no count of subscribers,
// because that count differs between nodes.
type Publish struct {
	Channel string
	Payload []byte
}

// Record encodes or decodes the operation's arguments.
func (c *Publish) Record(r *codec.Record) {
	r.String(&c.Channel)
	r.Bytes(&c.Payload)
}

// Fields declares the channel as the operation's name, so that it is checked against the prefix of
// the caller's token.
func (c *Publish) Fields() []operation.Field { return onlyName(&c.Channel) }

func publish(x *Execution, ctx *statemachine.Context, c Publish) Reply {
	overhead := 2*keyspace.TouchCost + x.Rules.MessageBytes
	switch {
	case CheckPublishable(c.Channel) != nil:
		return Reply{Code: execution.BadRequest}
	case execution.TooLong(ctx, c.Payload):
		return Reply{Code: execution.TooLarge}
	case !x.ChargeBytes(execution.Copied, len(c.Channel)+len(c.Payload)+overhead):
		return Reply{Code: execution.TooCostly}
	}
	x.AddMessage(keyspace.Message{
		Op: ctx.Op, Channel: strings.Clone(c.Channel), Payload: bytes.Clone(c.Payload),
	})
	return Reply{}
}

// CheckPublishable returns an error if clients may not publish to a channel.
func CheckPublishable(channel string) error {
	switch {
	case len(channel) > MaxChannelBytes:
		return ErrLongChannel
	case slices.Contains(SentinelChannels, channel):
		return reservedChannel(channel)
	}
	return nil
}

// ChannelPrefix returns the literal prefix of a pattern, with which every matching channel begins.
func ChannelPrefix(pattern []byte) string { return literalPrefix(pattern) }

func reservedChannel(channel string) ReplyError {
	return ReplyError("ERR the channel '" + channel + "' is reserved for Sentinel's events")
}
