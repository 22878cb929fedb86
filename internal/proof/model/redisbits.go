package model

import (
	"bytes"
	"math/big"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// editBits executes an EditBits or a ReadBits.
func (r redisRules) editBits(c redis.EditBits, writes bool) (reply execution.Reply) {
	old, isString := valueOf(r.get(c.Name))
	if r.get(c.Name) != nil && !isString || writes && (r.isDecision(c.Name) || r.isInUse(c.Name)) {
		return refuse(execution.WrongType)
	}
	value, length := bytes.Clone(old), len(old)
	for _, f := range c.Actions {
		end := (int(f.Offset) + int(f.Bits) + 7) / 8
		if value = append(value, make([]byte, max(0, end-len(value)))...); f.Action != redis.GetBits {
			length = max(length, end)
		}
		reply.Values = append(reply.Values, applyBits(f, value[:end]))
	}
	if value = value[:length]; writes && r.tooLarge(value) {
		return refuse(execution.TooLarge)
	} else if !bytes.Equal(value, old) {
		r.putKey(c.Name, value, expiryOf(r.get(c.Name)))
	}
	return reply
}

// applyBits executes one action of BITFIELD on value, in place, and returns the action's result. It
// treats the whole value as one large number.
func applyBits(f redis.BitField, value []byte) (result []byte) {
	z := func() *big.Int { return new(big.Int) }
	whole, shift := z().SetBytes(value), uint(8*len(value))-uint(f.Offset)-uint(f.Bits)
	modulus, least := z().SetBit(z(), int(f.Bits), 1), z()
	if f.Signed {
		least.Div(modulus, big.NewInt(-2))
	}
	wrap := func(n *big.Int) *big.Int { return z().Add(z().Mod(z().Sub(n, least), modulus), least) }
	old, n := wrap(z().Rsh(whole, shift)), big.NewInt(f.Operand)
	switch {
	case f.Action == redis.GetBits:
		n = old
	case f.Action == redis.IncrBits:
		n.Add(n, old)
	case !f.Signed:
		n.SetUint64(uint64(f.Operand))
	}
	switch excess := n.Cmp(wrap(n)); {
	case excess == 0 || f.Overflow == redis.WrapBits:
	case f.Overflow == redis.FailBits:
		return nil
	default:
		n = z().Sub(least, big.NewInt(int64(max(excess, 0))))
	}
	whole.Xor(whole, z().Lsh(z().Mod(z().Xor(old, n), modulus), shift)).FillBytes(value)
	if f.Action == redis.IncrBits {
		return wrap(n).Append(nil, 10)
	}
	return old.Append(nil, 10)
}
