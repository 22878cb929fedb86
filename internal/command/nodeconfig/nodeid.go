package nodeconfig

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// nodeIDFlag is the value of --id: a number, or "auto".
type nodeIDFlag struct {
	id   *uint64
	auto *bool
}

func (f nodeIDFlag) Type() string { return "ID" }

func (f nodeIDFlag) String() string {
	if *f.auto {
		return "auto"
	}
	return strconv.FormatUint(*f.id, 10)
}

func (f nodeIDFlag) Set(text string) error {
	text = TrimNumber(text)
	if *f.auto = text == "auto"; *f.auto {
		return nil
	}
	id, err := strconv.ParseUint(text, 0, 64)
	if err != nil {
		return errors.New("must be a whole number, or auto")
	}
	*f.id = id
	return nil
}

// resolveAutoID returns the node's ID from --cluster and this machine's host name.
// If the host name does not decide, the data directory does: the machine may have been renamed, or
// get its name from DHCP later, and systemd never restarts a node after a usage error.
func (in *Input) resolveAutoID(list memberList) (uint64, error) {
	hostname, err := os.Hostname()
	if err != nil {
		return 0, failure.Usage("--id auto: cannot read this machine's host name: %s", words.Cause(err))
	}
	id, err := list.idOfHost(hostname)
	if err == nil || len(list) == 0 {
		return id, err
	}
	dir := in.existingDir(list)
	if dir == "" {
		return 0, err
	}
	cause := fmt.Sprintf("--id auto: this machine's host name, %s, does not select one entry of "+
		"--cluster", words.Quote(hostname))
	stored, loadErr := loadNodeID(dir)
	if loadErr != nil {
		return 0, failure.New("%s, and the ID in %s cannot be read: %s", cause, dir,
			words.File(loadErr)).WithNext("Correct the host name, or give --id a number.")
	}
	if stored == 0 {
		return 0, err
	}
	in.warnings = append(in.warnings, fmt.Sprintf("%s, so the node keeps the ID %d of its data "+
		"directory. If that name is permanent, give --id a number", cause, stored))
	return stored, nil
}

// existingDir returns the data directory if it exists, and otherwise "". Without --dir, exactly one
// member's default directory must exist.
func (in *Input) existingDir(members memberList) string {
	found := ""
	for id := range members {
		dir := in.dirOf(id)
		if info, err := os.Stat(dir); err != nil || !info.IsDir() {
			continue
		}
		if found != "" && found != dir {
			return ""
		}
		found = dir
	}
	return found
}

func loadNodeID(path string) (uint64, error) {
	dir, err := disk.OS(path)
	if err != nil {
		return 0, err
	}
	return storage.LoadNodeID(dir)
}

// idOfHost returns the ID of the one member whose host is hostname, or begins with it and a dot.
// Letter case is ignored, as in DNS.
func (l memberList) idOfHost(hostname string) (uint64, error) {
	var ids []uint64
	for _, id := range l.ids() {
		host, _, _ := net.SplitHostPort(l[id])
		if strings.HasPrefix(strings.ToLower(host)+".", strings.ToLower(hostname)+".") {
			ids = append(ids, id)
		}
	}
	switch {
	case len(ids) == 1:
		return ids[0], nil
	case len(l) == 0:
		return 0, failure.Usage("--id auto requires --cluster, with the host names of all nodes")
	case len(ids) == 0:
		return 0, failure.Usage("--id auto: no entry of --cluster %s has this machine's host name, %s", l,
			words.Quote(hostname)).WithNext("Use that host name in --cluster, or give --id a number.")
	}
	return 0, failure.Usage("--id auto: %s of --cluster all have this machine's host name, %s",
		words.Nodes(ids), words.Quote(hostname)).WithNext("Give --id a number.")
}
