package store_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

// A node may forward a read, so its reply has the expiry only from cluster version 8 on. The reply
// to a transaction is stored, and never has it.
func TestGetKeyReturnsExpiry(t *testing.T) {
	s := newQueueStore(t)
	s.write(overHTTP(native.PutKey{Key: "lock", Value: []byte("anna"), TTL: 60_000}))
	s.pass(10_000)
	get := native.GetKey{Key: "lock"}
	s.ctx.Version = api.KeyExpirySince - 1
	if o := s.read(get).Object; o != nil {
		t.Errorf("version %d returns %+v", s.ctx.Version, o)
	}
	s.ctx.Version = api.KeyExpirySince
	if o := s.read(get).Object; o == nil || o.Expires-o.LogTime != 50_000 {
		t.Errorf("the reply has %+v, want 50 s left", o)
	}
	step := native.Step{Do: "getKey", Encoded: native.EncodeQuery(nil, get)}
	txn := s.write(overHTTP(native.Txn{Then: []native.Step{step}})).Txn
	if r, err := execution.DecodeReply(txn.Steps[0].Reply); err != nil || r.Object != nil {
		t.Errorf("a transaction returns %+v, %v", r.Object, err)
	}
}
