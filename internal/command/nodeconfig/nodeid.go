package nodeconfig

import (
	"errors"
	"net"
	"os"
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

// resolveAutoID sets the node's ID from --cluster and this machine's host name, if --id is auto.
func (in *Input) resolveAutoID() error {
	if !in.autoID {
		return nil
	}
	members, err := parseMembers(in.cluster)
	if err != nil {
		return failure.Usage("--cluster: %v", err)
	}
	hostname, err := os.Hostname()
	if err != nil {
		return failure.Usage("--id auto: cannot read this machine's host name: %s", words.Cause(err))
	}
	in.ID, err = members.idOfHost(hostname)
	return err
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
