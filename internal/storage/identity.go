package storage

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
)

// The file identity is replaced atomically. It has two lines: a JSON object, and the CRC-32C of
// that line with its newline, in hexadecimal. The object has the version of the format, and these
// fields:
//
//   - node: the node ID; 0 until a cluster has assigned one to a named node.
//   - incarnation: 32 hexadecimal digits, chosen at random when the directory is created. Until it
//     has a cluster, each start derives its own from them, with the same first 16 digits.
//   - engine: the Raft implementation that wrote the directory, normally native. A node with
//     another engine refuses the directory.
//   - cluster: 32 hexadecimal digits; empty until the node has bootstrapped. The first 16 bytes of
//     SHA-256 over the peers in ascending order of node: node (8, big-endian), length of the
//     incarnation (8, big-endian), incarnation.
//   - boot: the number of starts, including this one.
//   - peers: the first members, each with node, incarnation and peer, the address that each had
//     when the cluster formed. Without a cluster: the node itself, once it has met another founder
//     and so keeps its incarnation. After Node.Bootstrap that is the whole list, with each peer,
//     and with no incarnation but the node's own. Once the node has confirmed its lineup, all
//     founders are listed with their incarnations.
//   - admitted: for a node that joined later: the index of the configuration that admitted it.
//   - removed: for a removed node: the reason for its removal.
//   - origin: in a restored cluster: cluster, index and term of the last restored entry. The
//     cluster ID then also covers these three, as text with spaces between them.
//   - unfinished: restore or recover, while that command writes the directory.

const (
	identityName = "identity"
	identityTemp = "identity.tmp"
	// Since version 2 there is a mark beside the identity: see wal.Mark.
	identityVersion = 2
	// Version 3 is written only with an Origin or Unfinished, so that release 0.2 refuses it.
	restoredVersion = 3
	identityMax     = 1 << 20 // bytes; a cluster of thousands of nodes fits
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Identity says to which node and cluster a directory belongs. An emptied directory gets another
// incarnation, because it does not know how the node has voted before.
type Identity struct {
	Version     int            `json:"version"`     // of the format that was read; the newest is written
	Node        uint64         `json:"node"`        // 0 until a cluster has assigned one
	Incarnation string         `json:"incarnation"` // 32 hexadecimal digits; fixed once it has a cluster
	Engine      string         `json:"engine"`
	Cluster     string         `json:"cluster"` // 32 hexadecimal digits; "" until it is formed
	Boot        uint64         `json:"boot"`    // starts so far, this one included
	Peers       []PeerIdentity `json:"peers"`   // the cluster's first members

	// Admitted is the index of the configuration that admitted this incarnation, or of a later
	// committed one; 0 for the founders. Before the admission, its ID may belong to another one.
	Admitted uint64 `json:"admitted,omitempty"`
	Removed  string `json:"removed,omitempty"` // why it is no member any more; "": it is one

	Origin     Origin `json:"origin,omitzero"`      // the data that the cluster begins with
	Unfinished string `json:"unfinished,omitempty"` // the command that is writing the directory
}

// Restored reports whether the directory holds restored data, and belongs to no cluster yet.
func (id Identity) Restored() bool { return id.Cluster == "" && !id.Origin.IsZero() }

// Founders returns the peer addresses of the nodes with which a directory without a cluster has
// agreed to form one, in the order of their IDs, or nil.
func (id Identity) Founders() (addresses []string) {
	for _, p := range id.Peers {
		if id.Cluster == "" && p.Peer != "" {
			addresses = append(addresses, p.Peer)
		}
	}
	return addresses
}

// HasLineup reports whether a directory without a cluster has stored the incarnations of all
// founders, and so can form only their cluster.
func (id Identity) HasLineup() bool {
	isUnknown := func(p PeerIdentity) bool { return p.Incarnation == "" }
	return id.Cluster == "" && len(id.Peers) > 1 && !slices.ContainsFunc(id.Peers, isUnknown)
}

// PeerIdentity is one incarnation of a node.
type PeerIdentity struct {
	Node        uint64 `json:"node"`
	Incarnation string `json:"incarnation"`
	Peer        string `json:"peer,omitempty"` // its address when the cluster formed
}

// ForeignError says that a directory belongs to another node, cluster or engine, or to a newer
// program.
type ForeignError struct {
	Detail string
	File   string // that shows it; "": the identity
	Newer  bool   // it is this node's, but was written by a newer program
}

func (e *ForeignError) Error() string { return "the data directory " + e.Detail }

// Form returns the identity of this node as a member of a cluster of these peers. The id of the
// cluster is computed from their incarnations, so nodes that have met the same ones need not agree
// on it.
func (id Identity) Form(peers []PeerIdentity) Identity {
	id.Peers = slices.Clone(peers)
	slices.SortFunc(id.Peers, func(a, b PeerIdentity) int {
		switch {
		case a.Node < b.Node:
			return -1
		case a.Node > b.Node:
			return 1
		}
		return 0
	})
	h := sha256.New()
	for _, p := range id.Peers {
		var b [16]byte
		binary.BigEndian.PutUint64(b[:], p.Node)
		binary.BigEndian.PutUint64(b[8:], uint64(len(p.Incarnation)))
		h.Write(b[:])
		io.WriteString(h, p.Incarnation)
	}
	if o := id.Origin; !o.IsZero() {
		fmt.Fprintf(h, "%s %d %d", o.Cluster, o.Index, o.Term)
	}
	id.Cluster = hex.EncodeToString(h.Sum(nil)[:16])
	return id
}

// encode returns a line of JSON, and a line with its checksum.
func (id Identity) encode() ([]byte, error) {
	id.Version = identityVersion
	if !id.Origin.IsZero() || id.Unfinished != "" {
		id.Version = restoredVersion
	}
	b, err := seal(id)
	if err != nil {
		return nil, fmt.Errorf("encode identity: %w", err)
	}
	return b, nil
}

// seal returns a line of JSON, and a line with its checksum.
func seal(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	b = append(b, '\n')
	b = fmt.Appendf(b, "%08x\n", crc32.Checksum(b, castagnoli))
	if len(b) > identityMax {
		return nil, fmt.Errorf("%d bytes exceed the maximum of %d", len(b), identityMax)
	}
	return b, nil
}

// unseal returns the JSON in the result of seal, and reports whether its checksum is right.
func unseal(b []byte) ([]byte, bool) {
	line, sum, found := bytes.Cut(b, []byte("\n"))
	return line, found &&
		string(sum) == fmt.Sprintf("%08x\n", crc32.Checksum(b[:len(line)+1], castagnoli))
}

func decodeIdentity(b []byte) (Identity, error) {
	line, ok := unseal(b)
	if !ok {
		return Identity{}, damaged(0, "checksum mismatch")
	}
	var v struct{ Version int }
	if err := json.Unmarshal(line, &v); err != nil {
		return Identity{}, damaged(0, err.Error())
	}
	if v.Version > restoredVersion {
		return Identity{}, &ForeignError{File: identityName, Newer: true, Detail: fmt.Sprintf(
			"was written by a newer drystone: its identity has format version %d, but this binary "+
				"supports only up to version %d", v.Version, restoredVersion)}
	}
	if v.Version < 1 {
		return Identity{}, damaged(0, fmt.Sprintf("unsupported format version %d",
			v.Version))
	}
	var id Identity
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	if err := d.Decode(&id); err != nil {
		return Identity{}, damaged(d.InputOffset(), err.Error())
	}
	return id, nil
}

func damaged(off int64, detail string) error {
	return &disk.DamageError{File: identityName, Offset: off, Detail: detail}
}

// SaveIdentity replaces the identity of a directory. When it returns nil, the new one is durable.
// After a crash either the old or the new one is there, and complete.
func SaveIdentity(dir disk.Dir, id Identity) error {
	b, err := id.encode()
	if err != nil {
		return err
	}
	if err := replaceFile(dir, identityName, b); err != nil {
		return fmt.Errorf("save identity: %w", err)
	}
	return nil
}

// LoadIdentity reads the identity of a directory and changes nothing. The error is fs.ErrNotExist
// if there is none, and a *disk.DamageError if it is damaged.
func LoadIdentity(dir disk.Dir) (Identity, error) {
	file, err := dir.OpenRead(identityName)
	if err != nil {
		return Identity{}, fmt.Errorf("open identity: %w", err)
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return Identity{}, fmt.Errorf("open identity: %w", err)
	}
	if size > identityMax {
		return Identity{}, damaged(identityMax, "the file is too large")
	}
	b := make([]byte, size)
	if n, err := file.ReadAt(b, 0); n < len(b) {
		return Identity{}, fmt.Errorf("read identity: byte %d: %w", n, err)
	}
	return decodeIdentity(b)
}

// OpenIdentity is the first step of a node's start. It gives an empty directory the identity want.
// Any other directory must have the same node, engine and, if want has one, cluster; otherwise the
// error is a *ForeignError. The identity that it returns is durable, and its Boot is higher than at
// all earlier starts.
func OpenIdentity(dir disk.Dir, want Identity) (Identity, error) {
	id, err := examine(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		id = want
		id.Boot, id.Version = 0, 0
	case err != nil:
		return Identity{}, err
	case id.Restored():
		// It has promised nothing yet, so any node may use it, as a new incarnation.
		if id.Boot == 0 || id.mustServe(want) != nil {
			want.Origin, want.Boot, want.Version = id.Origin, id.Boot, 0
			id = want
		}
	default:
		if id.Cluster == "" && (id.Node == 0 || want.Node == 0) {
			id.Node = want.Node // the incarnation stays, because a cluster may have admitted it
		}
		if err := id.mustServe(want); err != nil {
			return Identity{}, err
		}
	}
	id.Boot++
	err = id.begin(dir)
	for disk.IsFull(disk.Full(err)) {
		// A node must be able to start on a full disk. Remove unfinished snapshots, then use room from
		// the prepared files of the log.
		if failed := snapshot.Clean(dir); failed != nil {
			return Identity{}, failed
		}
		gave, failed := wal.GiveWay(dir)
		if failed != nil {
			return Identity{}, failed
		}
		if !gave {
			break
		}
		err = id.begin(dir)
	}
	if err != nil {
		return Identity{}, err
	}
	id.Version = identityVersion
	return id, nil
}

// begin saves the identity of this start. The first mark is written before the first identity of
// version 2, which says that there is a mark.
func (id Identity) begin(dir disk.Dir) error {
	if id.Version < identityVersion {
		if err := wal.CreateMark(dir, id.Cluster != ""); err != nil {
			return err
		}
	}
	return SaveIdentity(dir, id)
}

func (id Identity) mustServe(want Identity) error {
	switch {
	case id.Node != want.Node:
		return &ForeignError{Detail: fmt.Sprintf("belongs to node %d, not to node %d", id.Node,
			want.Node)}
	case id.Engine != want.Engine:
		return &ForeignError{Detail: fmt.Sprintf("was written by the %s engine, not by %s",
			id.Engine, want.Engine)}
	case id.Cluster != want.Cluster && id.Cluster != "" && want.Cluster != "":
		return &ForeignError{Detail: fmt.Sprintf("belongs to cluster %s, not to cluster %s",
			id.Cluster, want.Cluster)}
	}
	return nil
}
