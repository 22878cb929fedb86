package web_test

import (
	"crypto/tls"
	"log/slog"
	"net"

	"github.com/drystone-store/drystone/internal/web"
)

// plainToTLSPort moves the front to a port with TLS, and sends a plain request there.
func plainToTLSPort(f *front) answer {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	server := web.NewServer(f.api, log)
	go server.Serve(web.ListenTLS(listener, f.conns, &tls.Config{}, log))
	f.t.Cleanup(func() { server.Close() })
	f.address = listener.Addr().String()
	return malformed("GET /v1/status" + toLocal + "\r\n")(f)
}
