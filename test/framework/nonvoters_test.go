package framework

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// withNonVoter returns the options of a cluster's only voter, and of a non-voter that joins it.
func withNonVoter(t *testing.T) (voter, replica drystone.Options) {
	network, address := pipenet.New(), pipenet.NewAddress()
	voter = drystone.Options{
		Dir: t.TempDir(), Peer: address, Cluster: []string{address},
		Flags: []string{"--snapshot-entries=5", "--trailing-bytes=1"},
	}
	replica = voter
	replica.ID, replica.Dir, replica.Peer = 2, t.TempDir(), pipenet.NewAddress()
	replica.Join, replica.NonVoter = true, true
	return connect(network, voter), connect(network, replica)
}

// closing returns a function that takes the result of starting a node, and closes it at the end.
func closing(t *testing.T) func(*drystone.Node, error) *drystone.Node {
	return func(n *drystone.Node, err error) *drystone.Node {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close() })
		return n
	}
}

func TestNonVoterOfEachKindOfService(t *testing.T) {
	t.Parallel()
	for kind, open := range map[string]func(drystone.Options) (*drystone.Node, error){
		"App": func(o drystone.Options) (*drystone.Node, error) { return program().Start(o) },
		"OpenLog": func(o drystone.Options) (*drystone.Node, error) {
			opened, err := openTable(o)
			if err != nil {
				return nil, err
			}
			return opened.log.Node(), nil
		},
		"OpenDiskLog": func(o drystone.Options) (*drystone.Node, error) { return new(database).open(o) },
	} {
		t.Run(kind, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				_, err := open(drystone.Options{Dir: t.TempDir(), NonVoter: true})
				if err == nil || !strings.Contains(err.Error(), "Options.NonVoter requires Options.Join") {
					t.Errorf("without Join: %v", err)
				}
				first, second := withNonVoter(t)
				closing(t)(open(first))
				replica := closing(t)(open(second))
				poll.Eventually(t, "it is a non-voter", func() bool {
					m, _ := replica.Members(t.Context())
					return slices.ContainsFunc(m.Members, func(m client.Member) bool { return m.NonVoter })
				})
				var m client.Members
				poll.Eventually(t, "it is promoted", func() bool {
					m, err = replica.PromoteMember(t.Context(), 2)
					return err == nil
				})
				if row := m.Members[1]; !row.Voter || row.NonVoter {
					t.Errorf("after its promotion: %+v", row)
				}
			})
		})
	}
}

func TestNonVoterOnDiskCopiesTheDatabase(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		first, second := withNonVoter(t)
		var source, replica database
		voter := closing(t)(source.open(first))
		want := ""
		for voter.Status().FirstIndex < 5 {
			time.Sleep(time.Millisecond) // a loop that never waits would stop virtual time
			if _, err := source.log.Propose(t.Context(), []byte("a")); err != nil {
				t.Fatal(err)
			}
			want += "a"
		}
		closing(t)(replica.open(second))
		poll.Eventually(t, "the non-voter forwards a write", func() bool {
			_, err := replica.log.ProposeOnce(t.Context(), "once", []byte("b"))
			return err == nil
		})
		if got := replica.String(); got != want+"b" {
			t.Errorf("the non-voter has %q, want %q", got, want+"b")
		}
	})
}
