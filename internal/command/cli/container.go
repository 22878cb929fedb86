package cli

import (
	"os"
	"path/filepath"
	"strconv"
)

// ContainerSetting names the setting that tells the program that it runs in the container image.
// The image sets its environment variable (see App.Env) to true.
const ContainerSetting = "container"

// InContainer reports whether the process runs in the container image.
func (a *App) InContainer() bool {
	is, _ := strconv.ParseBool(os.Getenv(a.Env(ContainerSetting)))
	return is
}

// ContainerDevDir returns a directory for a dev cluster in the image's volume, because the image's
// working directory is not writable. It returns "" outside a container.
func (a *App) ContainerDevDir() string {
	volume := os.Getenv(a.Env("dir"))
	if !a.InContainer() || volume == "" {
		return ""
	}
	return filepath.Join(volume, "dev")
}
