package model

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/store"
)

func (r redis) doToString(argument any) store.Reply {
	switch c := argument.(type) {
	case store.GetString:
		if value, isString := valueOf(r.get(c.Key)); isString {
			return store.Reply{Values: [][]byte{value}}
		} else if r.get(c.Key) != nil {
			return refuse(store.WrongType)
		}
		return refuse(store.NoSuchKey)
	case store.PutKey:
		set := store.SetKey{Key: c.Key, Value: c.Value, Match: c.Match}
		if c.TTL > 0 {
			set.Expiry = store.Expiry{Mode: store.After, Ms: int64(c.TTL)}
		}
		return r.set(set)
	case store.SetKey:
		return r.set(c)
	case store.SetKeys:
		return r.setAll(c)
	case store.TakeKey:
		return r.take(c)
	case store.Append:
		return r.update(c.Key, func(k *Key) store.Reply {
			if k.Value = slices.Concat(k.Value, c.Value); r.tooLarge(k.Value) {
				return refuse(store.TooLarge)
			}
			return store.Reply{Size: uint64(len(k.Value))}
		})
	case store.IncrKey:
		return r.update(c.Key, func(k *Key) store.Reply { return r.incr(k, c) })
	case store.IncrFloat:
		return r.update(c.Key, func(k *Key) store.Reply { return r.incrFloat(k, c) })
	case store.GetDecision:
		_, reply := Do(r.get(c.Name), c, r.ctx)
		return reply
	case store.Decide:
		was := r.get(c.Name)
		if r.hasLeases(c.Name) {
			was = r.raw(c.Name)
		}
		now, reply := Do(was, c, r.ctx)
		if reply.Created {
			r.put(c.Name, now)
		}
		return reply
	}
	panic(fmt.Sprintf("the model has no %T", argument))
}

func (r redis) set(c store.SetKey) (reply store.Reply) {
	was := r.get(c.Key)
	old, isString := valueOf(was)
	met, ifAbsent := c.Match.Met(was != nil, 0), c.Match.Code == operation.Missing.Code
	switch {
	case r.tooLarge(c.Value):
		return refuse(store.TooLarge)
	case r.isDecision(c.Key) && !ifAbsent, c.Get && was != nil && !isString,
		was == nil && met && (ifAbsent || c.Get) && r.hasLeases(c.Key):
		return refuse(store.WrongType)
	case c.Get && isString:
		reply.Values = [][]byte{old}
	}
	if !met {
		reply.Code = store.RevisionMismatch
		return reply
	}
	if at, past := r.deadline(c.Key, c.Expiry); !past {
		r.put(c.Key, &Key{c.Value, r.ctx.Op, at})
	} else if was != nil {
		r.put(c.Key, nil)
	}
	reply.Created, reply.Revision = was == nil, r.ctx.Op
	return reply
}

func (r redis) setAll(c store.SetKeys) store.Reply {
	if r.tooLarge(c.Values...) {
		return refuse(store.TooLarge)
	}
	for _, name := range c.Names() {
		if c.IfAbsent && r.get(name) != nil {
			return refuse(store.RevisionMismatch)
		} else if r.isDecision(name) || c.IfAbsent && r.hasLeases(name) {
			return refuse(store.WrongType)
		}
	}
	for i, name := range c.Names() {
		r.put(name, &Key{Value: c.Values[i], Revision: r.ctx.Op})
	}
	return store.Reply{}
}

func (r redis) take(c store.TakeKey) store.Reply {
	k, isKey := r.get(c.Key).(*Key)
	if r.get(c.Key) == nil {
		return refuse(store.NoSuchKey)
	} else if !isKey {
		return refuse(store.WrongType)
	}
	if at, past := r.deadline(c.Key, c.Expiry); past || at != k.Expires {
		r.setDeadline(c.Key, at, past)
	}
	return store.Reply{Values: [][]byte{k.Value}}
}

// update changes a copy of a key, and stores that unless the reply is an error. The copy of an
// absent key has no revision.
func (r redis) update(name string, change func(*Key) store.Reply) store.Reply {
	var now Key
	if k, isKey := r.get(name).(*Key); isKey {
		now = *k
	} else if r.get(name) != nil || r.hasLeases(name) {
		return refuse(store.WrongType)
	}
	reply := change(&now)
	if now.Revision = r.ctx.Op; reply.Code == store.OK {
		r.put(name, &now)
	}
	return reply
}

func (r redis) incr(k *Key, c store.IncrKey) store.Reply {
	was := k
	if n, _ := strconv.ParseInt(string(k.Value), 10, 64); k.Revision == 0 {
		was = nil
	} else if strconv.FormatInt(n, 10) != string(k.Value) {
		return refuse(store.NotANumber)
	}
	now, reply := was.incr(c, r.ctx)
	if reply.Code == store.OK {
		*k = *now
	}
	return reply
}

// incrFloat is right only for numbers that need no rounding.
func (r redis) incrFloat(k *Key, c store.IncrFloat) store.Reply {
	if k.Revision == 0 {
		k.Value = []byte("0")
	}
	sum, isNumber := new(big.Rat).SetString(string(k.Value))
	by, isAmount := new(big.Rat).SetString(string(c.By))
	if !isNumber || !isAmount {
		return refuse(store.NotANumber)
	}
	digits := strings.TrimRight(sum.Add(sum, by).FloatString(17), "0")
	if k.Value = []byte(strings.TrimSuffix(digits, ".")); r.tooLarge(k.Value) {
		return refuse(store.TooLarge)
	}
	return store.Reply{Values: [][]byte{k.Value}}
}
