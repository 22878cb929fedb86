package model

import (
	"math/big"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Key is a key at one moment, and never changes. There is none where it is nil.
type Key struct {
	Value    []byte
	Revision uint64 // the op that changed it last
	Expires  uint64 // see logTimeOf; 0: never
	IsNative bool   // an HTTP operation has written it, so FLUSHDB must not delete it
}

// Do does the operation that has this argument. It returns the key as it is afterwards, and the
// answer. It takes this key for the one that the argument names.
func (k *Key) Do(argument any, ctx *Context) (*Key, execution.Reply) {
	revision := uint64(0)
	if k != nil {
		revision = k.Revision
	}
	switch c := argument.(type) {
	case native.PutKey:
		switch {
		case uint64(len(c.Value)) > ctx.Settings.MaxValueBytes:
			return k, execution.Reply{Code: execution.TooLarge}
		case !c.Match.Met(k != nil, revision):
			return k, execution.Reply{Code: execution.RevisionMismatch}
		}
		now := &Key{Value: c.Value, Revision: ctx.Op, IsNative: ctx.Version >= api.NativeKeysSince}
		if c.TTL > 0 {
			now.Expires = ctx.LogTime + min(uint64(c.TTL), 1<<62)
		}
		return now, execution.Reply{Created: k == nil, Revision: ctx.Op}
	case native.IncrKey:
		now, reply := k.incr(c, ctx)
		if reply.Code == execution.OK {
			now.IsNative = ctx.Version >= api.NativeKeysSince
		}
		return now, reply
	}
	if k == nil {
		return nil, execution.Reply{Code: execution.NoSuchKey}
	}
	switch c := argument.(type) {
	case native.DeleteKey:
		if !c.Match.Met(true, revision) {
			return k, execution.Reply{Code: execution.RevisionMismatch}
		}
		return nil, execution.Reply{}
	default: // native.GetKey
		return k, execution.Reply{Revision: revision, Values: [][]byte{k.Value}}
	}
}

// expiry returns what a read of the key outside a transaction adds to its reply, or nil.
func (k *Key) expiry(ctx *statemachine.Context) *execution.ObjectInfo {
	if k.Expires == 0 || ctx.Version < api.KeyExpirySince {
		return nil
	}
	expires := expiresAt(NewContext(ctx), k)
	return &execution.ObjectInfo{Type: keyspace.Key, Expires: expires, LogTime: ctx.LogTime}
}

func (k *Key) incr(c native.IncrKey, ctx *Context) (*Key, execution.Reply) {
	sum, now := new(big.Int), Key{Revision: ctx.Op}
	if k != nil {
		now.Expires = k.Expires
		now.IsNative = k.IsNative
		if _, err := strconv.ParseInt(string(k.Value), 10, 64); err != nil {
			return k, execution.Reply{Code: execution.NotANumber}
		}
		sum.SetString(string(k.Value), 10)
	}
	if sum.Add(sum, big.NewInt(c.By)); !sum.IsInt64() {
		return k, execution.Reply{Code: execution.Overflow}
	}
	now.Value = []byte(sum.String())
	return &now, execution.Reply{Revision: ctx.Op, Values: [][]byte{now.Value}}
}
