package nodeconfig

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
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

// host holds this machine's host name. keys identifies the entries of --cluster that have that host
// name (see selects), each by its ID or its position.
type host struct {
	name string
	keys []uint64
}

// lookUpHost returns this machine's host if --id is auto, and otherwise the zero value.
func (in *Input) lookUpHost(list memberList) (host, error) {
	if !in.autoID {
		return host{}, nil
	}
	if len(list) == 0 {
		return host{}, failure.Usage("--id auto requires --cluster, with the host names of all nodes")
	}
	name, err := hostname()
	if err != nil {
		return host{}, failure.Usage("--id auto: cannot read this machine's host name: %s",
			words.Cause(err))
	}
	h := host{name: name}
	h.keys = h.selectFrom(list)
	return h, nil
}

// hostname is a variable so that a test can simulate several machines.
var hostname = os.Hostname

// key returns the key (position or ID) of the entry that has this machine's host name. It returns 0
// unless there is exactly one such entry.
func (h host) key() uint64 {
	if len(h.keys) != 1 {
		return 0
	}
	return h.keys[0]
}

// selects reports whether an address refers to this machine by name: its host is h.name, or h.name
// followed by a domain. Letter case is ignored, as in DNS.
func (h host) selects(address string) bool {
	name, _, err := net.SplitHostPort(address)
	return err == nil && strings.HasPrefix(strings.ToLower(name)+".", strings.ToLower(h.name)+".")
}

func (h host) selectFrom(list memberList) []uint64 {
	return slices.DeleteFunc(list.ids(), func(id uint64) bool { return !h.selects(list[id]) })
}

// checkAutoID returns an error if --id auto has found no ID. It also returns an error if the data
// directory belongs to one member, but this machine's host name is that of another member.
//
// If the host name does not match exactly one entry, but the data directory has an ID, checkAutoID
// only adds a warning. The machine may have been renamed, or DHCP may not have set its name yet. An
// error would keep the node down, because its systemd unit does not restart it after a usage error.
func (in *Input) checkAutoID(list memberList, me *identity) error {
	h, stored := me.host, &me.record
	name := words.Quote(h.name)
	undecided := fmt.Sprintf("--id auto: this machine's host name, %s, does not select one entry of "+
		"--cluster", name)
	switch {
	case me.id == 0 && in.needsAssignedID(list, me):
		return nil
	case me.id == 0 && stored.err != nil:
		return failure.New("%s, and the ID in %s cannot be read: %s", undecided, me.dir,
			words.File(stored.err)).WithNext("Correct the host name, or give --id a number.")
	case me.id == 0 && len(h.keys) == 0:
		return failure.Usage("--id auto: no entry of --cluster %s has this machine's host name, %s",
			list, name).WithNext("Use that host name in --cluster, or give --id a number.")
	case me.id == 0:
		return failure.Usage("--id auto: %s of --cluster all have this machine's host name, %s",
			words.Nodes(h.keys), name).WithNext("Give --id a number.")
	case h.key() == 0 && !(me.unlisted && stored.isMember):
		in.warnings = append(in.warnings, fmt.Sprintf("%s, so the node keeps the ID %d of its data "+
			"directory. If that name is permanent, give --id a number", undecided, me.id))
	}

	owners := h.selectFrom(stored.current)
	if len(owners) == 0 || h.selects(stored.recorded(me.id)) {
		return nil
	}
	conflict := fmt.Sprintf("%s: the data directory belongs to node %d, not to node %d, whose "+
		"address %s has this machine's host name", me.dir, me.id, owners[0], stored.current[owners[0]])
	// In these cases the host name does not contradict the directory's ID, and an existing directory
	// must still open, so the conflict is only a warning.
	if h.key() == 0 || h.key() == me.id {
		in.warnings = append(in.warnings, conflict)
		return nil
	}
	return failure.New("%s", conflict).WithNext("Give this machine its own directory. If node %d has "+
		"moved here, start it with --id %[1]d and --peer.\nNothing was changed.", me.id)
}

// findDefaultDir returns the data directory of a node with --id auto and without --dir. It has to
// search, because an existing directory is named after the node's ID at its first start, and the
// node's position in the list may have changed since.
func (in *Input) findDefaultDir(list memberList, h host) string {
	byName, byPosition := in.defaultDir(0), in.defaultDir(h.key())
	if h.key() != 0 && in.hasIDs() && !IsDataDir(byName) {
		return byPosition
	}
	dirs := in.existingDefaultDirs()
	hasPosition := h.key() != 0 && slices.Contains(dirs, byPosition)
	if hasPosition && len(dirs) == 1 {
		return byPosition
	}

	// Several nodes may share the working directory, and earlier clusters may have left data there.
	var here, moved []string
	cluster := ""
	if hasPosition {
		cluster = readRecord(byPosition, nil).cluster
	}
	for _, dir := range dirs {
		r := readRecord(dir, list)
		address := r.recorded(r.id)
		switch {
		case !r.isMember || r.isRemoved || cluster != "" && r.cluster != cluster:
		case h.selects(address):
			here = append(here, dir)
		case list.find(address) == 0 && len(r.current) > 1:
			moved = append(moved, dir)
		}
	}
	listed := slices.DeleteFunc(list.ids(), func(id uint64) bool {
		return !slices.Contains(dirs, in.defaultDir(id))
	})
	switch {
	case len(here) == 1:
		return here[0]
	case hasPosition:
		return byPosition
	case slices.Contains(dirs, byName):
		return byName
	case h.key() == 0 && len(listed) == 1:
		return in.defaultDir(listed[0])
	case h.key() == 0 && len(dirs) == 1:
		return dirs[0]
	case h.key() != 0 && len(moved) == 1:
		return moved[0]
	case in.Name != "" && in.isReordered(list):
		return byName
	}
	return byPosition // equals byName if h.key() is 0
}

// existingDefaultDirs returns the data directories in the working directory whose names have the
// form that defaultDir returns.
func (in *Input) existingDefaultDirs() (dirs []string) {
	entries, _ := os.ReadDir(".") // on error, the node fails later, when it creates its directory
	for _, e := range entries {
		dir := e.Name()
		id, _ := strconv.ParseUint(strings.TrimPrefix(dir, in.Program.Name+"-"), 10, 64)
		if dir == in.defaultDir(id) && (IsDataDir(dir) || isMember(dir)) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// addressLike builds a peer address for this machine, which is not in the list, on the model of the
// listed addresses. For example, if they are a.example:7000 and b.example:7000, the machine c gets
// c.example:7000. If listen is not "", its port is used instead of the entries' common port.
// addressLike returns "" if the entries are not all host names in one domain, or if it finds no
// port.
func (h host) addressLike(list memberList, listen string) string {
	domains, ports := map[string]bool{}, map[string]bool{}
	var domain, port string
	for _, address := range list {
		var name string
		name, port, _ = net.SplitHostPort(address)
		if name == "" || name == "localhost" || net.ParseIP(name) != nil {
			return ""
		}
		_, domain, _ = strings.Cut(name, ".")
		domains[domain] = true
		ports[port] = true
	}
	if len(domains) != 1 || listen == "" && len(ports) != 1 {
		return ""
	}
	if listen != "" {
		_, port, _ = net.SplitHostPort(listen)
	}
	name := strings.ToLower(h.name)
	if domain != "" && !strings.Contains(name, ".") {
		name += "." + domain
	}
	address, _ := checkAddress(net.JoinHostPort(name, port))
	return address
}
