package model

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func (r redisRules) doToString(argument any) execution.Reply {
	switch c := argument.(type) {
	case redis.GetString:
		if value, isString := valueOf(r.get(c.Key)); isString {
			return execution.Reply{Values: [][]byte{value}}
		} else if r.get(c.Key) != nil {
			return refuse(execution.WrongType)
		}
		return refuse(execution.NoSuchKey)
	case native.PutKey:
		set := redis.SetKey{Key: c.Key, Value: c.Value, Match: c.Match}
		if c.TTL > 0 {
			set.Expiry = redis.Expiry{Mode: redis.After, Ms: int64(c.TTL)}
		}
		return r.set(set)
	case redis.SetKey:
		return r.set(c)
	case redis.SetKeys:
		return r.setAll(c)
	case redis.TakeKey:
		return r.take(c)
	case redis.Append:
		return r.update(c.Key, func(k *Key) execution.Reply {
			if k.Value = slices.Concat(k.Value, c.Value); r.tooLarge(k.Value) {
				return refuse(execution.TooLarge)
			}
			return execution.Reply{Size: uint64(len(k.Value))}
		})
	case native.IncrKey:
		return r.update(c.Key, func(k *Key) execution.Reply { return r.incr(k, c) })
	case redis.IncrFloat:
		return r.update(c.Key, func(k *Key) execution.Reply { return r.incrFloat(k, c) })
	case native.GetDecision:
		_, reply := Do(r.get(c.Name), c, r.ctx)
		return reply
	case native.Decide:
		was := r.get(c.Name)
		if r.isInUse(c.Name) {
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

func (r redisRules) set(c redis.SetKey) (reply execution.Reply) {
	was := r.get(c.Key)
	old, isString := valueOf(was)
	met, ifAbsent := c.Match.Met(was != nil, 0), c.Match.Code == operation.Missing.Code
	switch {
	case r.tooLarge(c.Value):
		return refuse(execution.TooLarge)
	case r.isDecision(c.Key) && !ifAbsent, c.Get && was != nil && !isString,
		was == nil && met && (ifAbsent || c.Get) && r.isInUse(c.Key):
		return refuse(execution.WrongType)
	case c.Get && isString:
		reply.Values = [][]byte{old}
	}
	if !met {
		reply.Code = execution.RevisionMismatch
		return reply
	}
	if at, past := r.deadline(c.Key, c.Expiry); !past {
		r.putKey(c.Key, c.Value, at)
	} else if was != nil {
		r.put(c.Key, nil)
	}
	reply.Created, reply.Revision = was == nil, r.ctx.Op
	return reply
}

func (r redisRules) setAll(c redis.SetKeys) execution.Reply {
	if r.tooLarge(c.Values...) {
		return refuse(execution.TooLarge)
	}
	for _, name := range c.Names() {
		if c.IfAbsent && r.get(name) != nil {
			return refuse(execution.RevisionMismatch)
		} else if r.isDecision(name) || c.IfAbsent && r.isInUse(name) {
			return refuse(execution.WrongType)
		}
	}
	for i, name := range c.Names() {
		r.putKey(name, c.Values[i], 0)
	}
	return execution.Reply{}
}

func (r redisRules) take(c redis.TakeKey) execution.Reply {
	k, isKey := r.get(c.Key).(*Key)
	if r.get(c.Key) == nil {
		return refuse(execution.NoSuchKey)
	} else if !isKey {
		return refuse(execution.WrongType)
	}
	if at, past := r.deadline(c.Key, c.Expiry); past || at != k.Expires {
		r.setDeadline(c.Key, at, past)
	}
	return execution.Reply{Values: [][]byte{k.Value}}
}

// update calls change with a copy of a key, and stores the copy unless the reply is an error. If
// the key is absent, change gets a Key whose Revision is 0.
func (r redisRules) update(name string, change func(*Key) execution.Reply) execution.Reply {
	var now Key
	if k, isKey := r.get(name).(*Key); isKey {
		now = *k
	} else if r.get(name) != nil || r.isInUse(name) {
		return refuse(execution.WrongType)
	}
	reply := change(&now)
	if now.Revision = r.ctx.Op; reply.Code == execution.OK {
		r.put(name, &now)
	}
	return reply
}

func (r redisRules) incr(k *Key, c native.IncrKey) execution.Reply {
	was := k
	if n, _ := strconv.ParseInt(string(k.Value), 10, 64); k.Revision == 0 {
		was = nil
	} else if strconv.FormatInt(n, 10) != string(k.Value) {
		return refuse(execution.NotANumber)
	}
	now, reply := was.incr(c, r.ctx)
	if reply.Code == execution.OK {
		*k = *now
	}
	return reply
}

// incrFloat adds a decimal number to k. It agrees with the store only for numbers that need no
// rounding.
func (r redisRules) incrFloat(k *Key, c redis.IncrFloat) execution.Reply {
	if k.Revision == 0 {
		k.Value = []byte("0")
	}
	sum, isNumber := new(big.Rat).SetString(string(k.Value))
	by, isAmount := new(big.Rat).SetString(string(c.By))
	// Package big accepts hexadecimal numbers, which the store refuses. APPEND can create such a
	// value.
	if !isNumber || !isAmount || strings.Contains(string(k.Value), "x") {
		return refuse(execution.NotANumber)
	}
	digits := strings.TrimRight(sum.Add(sum, by).FloatString(17), "0")
	if k.Value = []byte(strings.TrimSuffix(digits, ".")); r.tooLarge(k.Value) {
		return refuse(execution.TooLarge)
	}
	return execution.Reply{Values: [][]byte{k.Value}}
}
