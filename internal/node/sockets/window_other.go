//go:build !linux

package sockets

func windowClosed(int) bool { return false }
