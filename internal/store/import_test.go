package store_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/rules"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// importPart returns a part of the object "q" with one element.
func importPart(of keyspace.Type, continues bool, ttlMs uint64, member, value string) []byte {
	p := append(codec.AppendBool([]byte{0, 1, 'q'}, continues), byte(of), 0)
	p = append(binary.AppendUvarint(p, ttlMs), 0, 1)
	return codec.AppendBytes(p, codec.AppendString(codec.AppendString(nil, member), value))
}

// importItem returns a batch that merges the item number from of an input into the stack "q".
func importItem(input int, from, ttlMs uint64) importer.Batch {
	return importer.Batch{
		ID: fmt.Sprintf("%32d", input), Mode: importer.Merge, From: from,
		Parts: importPart(keyspace.Stack, from > 0, ttlMs, "", fmt.Sprint(from)),
	}
}

func (s jobStore) wantPosition(b importer.Batch, want uint64) (r importer.Result) {
	s.t.Helper()
	err := codec.Decode(s.write(importer.Write.Encode(nil, &b)).Values[0], &r)
	if err != nil || r.Position != want {
		s.t.Fatalf("%+v, %v, want the position %d", r, err, want)
	}
	return r
}

func TestImportProgressOutlastsSnapshotsAndTime(t *testing.T) {
	s := newJobStore(t)
	s.wantPosition(importItem(1, 0, 0), 1)
	s.Store = restored(t, s.Snapshot())
	s.pass(keyspace.MaxDelayMs)
	s.wantPosition(importItem(1, 0, 0), 1)
	s.wantPosition(importItem(1, 2, 0), 1)
	s.wantPosition(importItem(1, 1, 0), 2)
	s.wantItems("q", "0 1", 0)
	s.do(redis.FlushAll{})
	s.wantPosition(importItem(1, 2, 0), 0)
}

func TestImportOfAnObjectThatEndsMeanwhile(t *testing.T) {
	s := newJobStore(t)
	s.wantPosition(importItem(1, 0, 10), 1)
	s.pass(10)
	s.wantPosition(importItem(1, 1, 10), 2)
	s.accepts(overHTTP(native.PutKey{Key: "q"}))
	r := s.wantPosition(importItem(1, 2, 10), 3)
	if r.Counts[importer.Conflicting] != 1 || s.read(native.GetKey{Key: "q"}).Code != execution.OK {
		t.Errorf("the later key is not kept: %+v", r)
	}
}

func TestImportAtTheQuota(t *testing.T) {
	s := newJobStore(t)
	s.ctx.Settings.MaxDataBytes = 1
	s.wantPosition(importItem(1, 0, 0), 1)
	b := importItem(1, 1, 0)
	if command := importer.Write.Encode(nil, &b); s.accepts(command) || s.Frees(command) {
		t.Error("a full store accepts a batch")
	}
	b.Action, b.Parts = importer.Finish, nil
	if command := importer.Write.Encode(nil, &b); !s.accepts(command) || !s.Frees(command) {
		t.Error("an import cannot finish in a full store")
	}
}

func TestImportRecordsAreBounded(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newJobStore(t)
	s.wantPosition(importItem(0, 0, 0), 1)
	for input := range keyspace.MaxImports {
		s.wantPosition(importer.Batch{ID: importItem(input+1, 0, 0).ID, Action: importer.Finish}, 0)
	}
	s.wantPosition(importItem(0, 1, 0), 2)
	dropped := importItem(1, 0, 0)
	r := s.wantPosition(dropped, 0) // it may be a late batch of the finished import
	if dropped.Since = r.Op; r.Finished {
		t.Error("the oldest finished import is still recorded")
	}
	s.wantPosition(dropped, 1)
}

func TestImportBatchIsBounded(t *testing.T) {
	s, b := newJobStore(t), importItem(1, 0, 0)
	b.Parts = bytes.Repeat(b.Parts, importer.MaxElements+1)
	if code := s.write(importer.Write.Encode(nil, &b)).Code; code != execution.BadRequest {
		t.Errorf("code %d", code)
	}
}

func TestImportIsDescribed(t *testing.T) {
	b := importItem(1, 0, 0)
	b.Parts[0] = 3
	name, names := store.DescribeWrite(importer.Write.Encode(nil, &b))
	if name != "import@3" || !slices.Equal(names, []string{"q"}) {
		t.Error(name, names)
	}
}

// groupPart is the stream s with the group g, in which the consumer c has one pending entry.
const groupPart = "\x00\x01s\x00\x0b\x03\x00" + "\x160123456789abcdef\x05\x00\x01g\x00\x00" +
	"\x01\x16\x100123456789abcdef\x04\x01c\x09\x02"

func TestImportOfAGroupNeedsItsVersion(t *testing.T) {
	b := importItem(0, 0, 0)
	b.Parts = []byte(groupPart)
	for _, version := range []uint64{api.GroupsSince - 1, api.GroupsSince} {
		_, code := b.Validate(1, rules.Of(version))
		if (code == execution.OK) != (version == api.GroupsSince) {
			t.Errorf("version %d: %v", version, code)
		}
	}
}

// backlogPart is the stream s with one entry, and copies of a backlog of the group g.
func backlogPart(backlog string, times int) []byte {
	head := codec.AppendBytes(make([]byte, 18), bytes.Repeat([]byte("\x01g"+backlog), times))
	p := append(codec.AppendBytes([]byte("\x00\x01s\x00\x0b\x04\x00"), head), 1)
	return codec.AppendString(p, "\x100123456789abcdef\x05\x02\x01k\x01v")
}

func TestImportOfABacklogIsValidated(t *testing.T) {
	for _, c := range []struct {
		backlog string
		times   int
		version uint64
		valid   bool
	}{
		{"\x01\x01", 1 << 16, api.UndoSince, true},
		{"\x01\x01", 1<<16 + 1, api.UndoSince, false},
		{"\x01\x01", 1, api.UndoSince - 1, false},
		{"\x00", 1, api.UndoSince, false},
		{"\x05", 1, api.UndoSince, false},
	} {
		b := importItem(0, 0, 0)
		b.Parts = backlogPart(c.backlog, c.times)
		if _, code := b.Validate(1, rules.Of(c.version)); (code == execution.OK) != c.valid {
			t.Errorf("%#v: code %d", c, code)
		}
	}
}

// FuzzImportBatch checks that no batch leaves a state that its snapshot does not restore.
func FuzzImportBatch(f *testing.F) {
	f.Add(slices.Concat(importPart(keyspace.Stack, false, 9, "\x02\x00\x00", "v"),
		importPart(keyspace.Stack, true, 9, "\x02\x01\x01", "v")))
	f.Add(importPart(keyspace.Stream, false, 0, "0123456789abcdef", "\x02\x01k\x01v"))
	f.Add([]byte(groupPart))
	for of := range keyspace.Stream {
		f.Add(slices.Concat(importItem(0, 0, 0).Parts, importPart(of, false, 5, "", "12345678")))
	}
	f.Fuzz(func(t *testing.T, parts []byte) {
		s := newQueueStore(t)
		for mode := range importer.Merge + 1 {
			b := importItem(int(mode), 0, 0)
			b.Mode, b.Parts = mode, parts
			s.Query(&s.ctx, importer.Check.Encode(nil, &b))
			s.write(importer.Write.Encode(nil, &b))
			b.Action = importer.Finish
			s.Query(&s.ctx, importer.Check.Encode(nil, &b))
			s.pass(2)
			if again := restored(t, s.Snapshot()); again.Bytes() != s.Bytes() {
				t.Fatalf("%d bytes are restored as %d", s.Bytes(), again.Bytes())
			}
		}
	})
}

func TestImportOfAnAbsoluteTimeNeedsItsVersion(t *testing.T) {
	for version, want := range map[uint64]execution.Code{5: execution.BadRequest, 6: execution.OK} {
		s, b := newJobStore(t), importItem(1, 0, 0)
		s.ctx.Version, b.Parts = version, importPart(keyspace.Stack, false, 0, "\x00\x01\x00\x07", "v")
		if got := s.write(importer.Write.Encode(nil, &b)).Code; got != want {
			t.Errorf("version %d: code %d, want %d", version, got, want)
		}
	}
}

func TestImportOfDetailsNeedsItsVersion(t *testing.T) {
	paused := importPart(keyspace.Stack, false, 0, "", "v")
	paused[5] = 2
	failed := importPart(keyspace.Stack, false, 0, "\x00\x00\x80\x01e\x07\x02", "v")
	for version, want := range map[uint64]execution.Code{5: execution.BadRequest, 6: execution.OK} {
		for _, part := range [][]byte{paused, failed} {
			s, b := newJobStore(t), importItem(1, 0, 0)
			s.ctx.Version, b.Parts = version, part
			if got := s.write(importer.Write.Encode(nil, &b)).Code; got != want {
				t.Errorf("%q at version %d: code %d, want %d", part, version, got, want)
			}
			restored(t, s.Snapshot())
		}
	}
}

func TestImportForecastsItsSize(t *testing.T) {
	for of, member := range map[keyspace.Type]string{
		keyspace.Key: "", keyspace.Decision: "", keyspace.Stack: "\x00\x09\x00", keyspace.Hash: "f",
	} {
		s, b := newJobStore(t), importItem(1, 0, 0)
		b.Parts = importPart(of, false, 0, member, "value")
		forecast := func() (f importer.Forecast) {
			check := b
			check.Action = importer.Finish
			reply, _ := execution.DecodeReply(s.Query(&s.ctx, importer.Check.Encode(nil, &check)).Reply)
			_ = codec.Decode(reply.Values[1], &f)
			return f
		}
		before, f := s.Bytes(), forecast()
		if s.wantPosition(b, 1); f.AddedBytes != s.Bytes()-before {
			t.Errorf("type %d: %+v, want %d bytes", of, f, s.Bytes()-before)
		}
		if f = forecast(); (f.AddedBytes > 0) != (of == keyspace.Stack) {
			t.Errorf("type %d, merged again: %+v", of, f)
		}
	}
}

func TestImportKeepsTheOrderAndTheHistoryOfItems(t *testing.T) {
	s, b := newCurrentStore(t), importItem(1, 0, 0)
	for _, item := range [][2]string{
		{"\x02\x00\x00", "retried"},
		{"", "plain"},
		{"\x01\x00\x80\x04oops\x00\x00", "failed"},
		{"\x03\x05\x01", "backoff"},
		{"\x00\x09\x00", "delayed"},
	} {
		b.Parts = append(b.Parts, importPart(keyspace.Stack, true, 0, item[0], item[1])...)
	}
	s.wantPosition(b, 6)
	size := s.Bytes()
	s.Store = restored(t, s.Snapshot())
	if s.Bytes() != size {
		t.Errorf("%d bytes are restored as %d", size, s.Bytes())
	}
	s.wantItems("q", "0 retried plain failed", 2)
	s.pass(10)
	wantAge(t, s.read(native.ListQueues{}), &s.ctx, 10)
	var got []string
	for _, row := range s.request(reserveMany(9, "q")).Page.Rows {
		hadID := row.Job != row.Number
		got = append(got, fmt.Sprintf("%s %d %t", row.Value, row.Deliveries, hadID))
	}
	want := []string{
		"failed 2 true", "backoff 4 true", "plain 1 false", "retried 3 false", "0 1 false",
		"delayed 1 true",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the values, their deliveries, and whether they had an ID: %q, want %q", got, want)
	}
}
