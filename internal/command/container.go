package command

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
)

// containerSetting names the environment variable that the image sets to true.
const containerSetting = "container"

func (a *App) inContainer() bool {
	is, _ := strconv.ParseBool(os.Getenv(a.env(containerSetting)))
	return is
}

// containerDevDir returns a directory for a dev cluster in the image's volume, because the image's
// working directory is not writable. It returns "" outside a container.
func (a *App) containerDevDir() string {
	volume := os.Getenv(a.env("dir"))
	if !a.inContainer() || volume == "" {
		return ""
	}
	return filepath.Join(volume, "dev")
}

// hintAtLoopback logs how to open the HTTP port of a node in a container, if that is on loopback.
// The engine accepts connections at a published port and then resets them, which explains nothing.
func (s *running) hintAtLoopback(http net.Addr) {
	tcp, ok := http.(*net.TCPAddr)
	if !ok || !tcp.IP.IsLoopback() || !s.app.inContainer() || s.dev != "" {
		return
	}
	s.log.Warn("listening on loopback only, which a container's published ports do not reach; to "+
		"open the port, add --http 0.0.0.0:"+strconv.Itoa(tcp.Port)+" with --certs DIR, or with "+
		"--insecure-bind if you trust the network; for a trial cluster, run the image with "+
		"`dev --insecure-bind`", "http", tcp.String())
}

// devBindWarning returns the warning about who can reach a dev cluster, or "" if none is due.
func (a *App) devBindWarning(insecureBind bool) string {
	switch {
	case insecureBind:
		return "--insecure-bind: the client ports listen on all interfaces, and anyone who can reach " +
			"them can read, write and kill nodes. Publish a container's ports on loopback only, with " +
			"-p 127.0.0.1:PORT:PORT"
	case a.inContainer():
		return "listening on loopback only, which a container's published ports do not reach. Run " +
			"`dev --insecure-bind`, and publish each port with -p 127.0.0.1:PORT:PORT"
	}
	return ""
}
