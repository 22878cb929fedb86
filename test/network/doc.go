// Package network runs clusters on links that the kernel shapes, and prints what it measures. Its
// tests need Linux, root and iproute2, and run only in `make test-network`.
//
// Each node has a network namespace of its own. The nodes have the default election timeout, so
// run nothing else on the machine meanwhile.
package network
