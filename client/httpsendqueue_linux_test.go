package client

import (
	"net"
	"testing"
	"time"
)

func TestUploadCountsTheSocketsBuffer(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	socket, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	var a activity
	a.gotConnection(socket)
	written := 0
	for tries := 0; tries < 100 && a.bytesLeft() == 0; tries++ { // the listener reads nothing
		socket.SetDeadline(time.Now().Add(20 * time.Millisecond))
		n, _ := socket.Write(make([]byte, 16<<20))
		written += n
	}
	if left := a.bytesLeft(); left == 0 || left > int64(written) {
		t.Errorf("%d of %d bytes are left", left, written)
	}
}
