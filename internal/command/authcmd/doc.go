// Package authcmd implements the commands cert and token, which write the certificate and tokens
// files that nodes read.
package authcmd
