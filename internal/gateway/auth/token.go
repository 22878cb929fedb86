// Package auth reads and writes a node's credentials: tokens, the tokens file, and files that are
// reloaded while the node runs. Package gateway decides what a caller may do.
package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
)

// NewToken returns a token of 256 random bits. Its prefix lets secret scanners find it, and tells
// it apart from a hash in the tokens file.
func NewToken() string {
	var random [32]byte
	rand.Read(random[:]) // never fails
	return "dst_" + hex.EncodeToString(random[:])
}

// Hash is the SHA-256 of a token. Nodes store and compare only hashes, so neither the tokens file
// nor the duration of a lookup reveals a token.
type Hash [sha256.Size]byte

// HashOf returns the hash of a token.
func HashOf(token string) Hash { return sha256.Sum256([]byte(token)) }
