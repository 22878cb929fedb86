package nodeconfig

import (
	"errors"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/members"
)

// Founders validates the peer addresses given to Node.Bootstrap, and returns them in the form in
// which nodes advertise them. If hasDial is true, an address may be any string that Options.Dial
// understands, and not only host:port.
func Founders(given []string, hasDial bool) ([]string, error) {
	if len(given) == 0 {
		return nil, errors.New("the list is empty: give the peer address of every founder, also " +
			"this node's")
	}
	var addresses []string
	for i, address := range given {
		err := checkDialable(fmt.Sprintf("address %d of the list", i+1), address)
		if !hasDial {
			address, err = peerAddress(address)
		}
		switch {
		case err != nil && hasDial:
			return nil, err
		case err != nil || !members.Valid("", address) || !hasDial && everywhere(address):
			return nil, fmt.Errorf("address %d of the list is %s: it must be the peer address that a "+
				"node advertises, as host:port", i+1, words.Quote(given[i]))
		case slices.Contains(addresses, address):
			return nil, fmt.Errorf("the list has the address %s twice", words.Quote(address))
		}
		addresses = append(addresses, address)
	}
	return addresses, nil
}
