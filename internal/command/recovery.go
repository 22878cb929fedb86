package command

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/transport"
	"github.com/drystone-store/drystone/internal/wire"
	"github.com/drystone-store/drystone/internal/words"
)

// neighbourPatience is how long a node with a damaged directory waits for the answers of the
// others.
const neighbourPatience = 2 * time.Second

// wayBack has what is needed to say how a node with a damaged or lost data directory can come back:
// whether others have the data, and whether they can replace the directory now.
type wayBack struct {
	app    *App
	id     uint64
	dir    string       // absolute
	aside  string       // where to move it; "": it can't be renamed
	others bool         // the directory or --cluster names other nodes
	view   *clusterView // what the others say; nil: none of them answers
}

// findWayBack asks the other nodes, so that the message has commands that work now.
func findWayBack(p *servePlan) *wayBack {
	dir, err := filepath.Abs(p.dir)
	if err != nil {
		dir = p.dir
	}
	w := &wayBack{app: p.app, id: p.id, dir: dir, aside: asideOf(dir)}
	var id storage.Identity // zero if it is damaged too
	if d, err := disk.OS(dir); err == nil {
		id, _ = storage.LoadIdentity(d)
	}
	addresses := slices.Clone(p.join)
	for _, peer := range id.Peers {
		if peer.Node != p.id {
			w.others = true
			addresses = append(addresses, peer.Peer)
		}
	}
	for node, a := range p.members {
		if node != p.id {
			addresses = append(addresses, a)
		}
	}
	w.others = w.others || id.Admitted > 0 || len(addresses) > 0
	slices.Sort(addresses)
	ctx, cancel := context.WithTimeout(context.Background(), neighbourPatience)
	defer cancel()
	urls := webOf(ctx, slices.Compact(addresses), func(h wire.Hello) bool {
		return h.Node != p.id && (id.Cluster == "" || h.Cluster == id.Cluster)
	})
	if len(urls) == 0 {
		return w
	}
	if o := observeFrom(ctx, urls, "", memberURL(p.advertiseHTTP, "http")); o.answered() {
		o.judge()
		w.view = o
	}
	return w
}

// webOf returns the URLs of the nodes that answer at these peer addresses.
func webOf(ctx context.Context, addresses []string, wanted func(wire.Hello) bool) (urls []string) {
	var each sync.WaitGroup
	var mu sync.Mutex
	for _, a := range addresses {
		if a == "" {
			continue
		}
		each.Go(func() {
			h, err := transport.WhoIs(ctx, a)
			if err != nil || h.HTTP == "" || !wanted(h) {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			urls = append(urls, memberURL(h.HTTP, "http"))
		})
	}
	each.Wait()
	slices.Sort(urls)
	return urls
}

// asideOf is a free name beside a directory; "" if it can't be renamed: a mount point, a link, or
// something in a directory where this user may not write.
func asideOf(dir string) string {
	parent := filepath.Dir(dir)
	in, err := os.Lstat(dir)
	if err != nil || !in.IsDir() || unix.Access(parent, unix.W_OK) != nil {
		return ""
	}
	of, err := os.Stat(parent)
	if err != nil || device(in) != device(of) || os.SameFile(in, of) {
		return ""
	}
	aside := dir + ".damaged"
	for i := 2; ; i++ {
		if _, err := os.Lstat(aside); err != nil {
			return aside
		}
		aside = fmt.Sprintf("%s.damaged-%d", dir, i)
	}
}

func device(f os.FileInfo) uint64 {
	if s, ok := f.Sys().(*syscall.Stat_t); ok {
		return uint64(s.Dev)
	}
	return 0
}

// words returns what to do, complete enough for people who read nothing else.
func (w *wayBack) words() string {
	if w.view == nil && !w.others {
		return w.aloneWords()
	}
	then := fmt.Sprintf("To bring node %d back, run:\n%s", w.id, w.commands())
	voters, up, silent := w.counted()
	needed := len(voters)/2 + 1
	if len(voters) == 2 && slices.Contains(voters, w.id) {
		return w.pairWords(voters)
	}
	// Counted here: a leader may not have noticed yet that it has lost its majority.
	if up >= needed && w.view.Leader != 0 {
		return "The other nodes have the data. " + then
	}
	first := "None of them answers. Start them first: more than half of all nodes must run, without " +
		"this one."
	if len(voters) > 0 && up < needed {
		first = fmt.Sprintf("They can replace node %d's directory once %d of the %d voters run: start "+
			"%s first.", w.id, needed, len(voters), words.Nodes(silent))
	} else if len(voters) > 0 {
		first = "None of them leads yet; `" + w.program() + " status` shows when one does."
	}
	return "The other nodes have the data. " + first + "\n" + then +
		"\nIf too few nodes can be started again, keep all directories." + w.readWords()
}

// counted are the voters, by the word of the others; how many of the others answer, and who does
// not.
func (w *wayBack) counted() (voters []uint64, up int, silent []uint64) {
	if w.view == nil {
		return nil, 0, nil
	}
	for _, n := range w.view.Nodes {
		if !n.Voter {
			continue
		}
		voters = append(voters, n.ID)
		switch {
		case n.ID == w.id:
		case n.Answers:
			up++
		default:
			silent = append(silent, n.ID)
		}
	}
	return voters, up, silent
}

// commands replace the directory.
func (w *wayBack) commands() string {
	return fmt.Sprintf("  %s member replace %d\n%sThen start node %d again as before. It joins with "+
		"an empty directory and copies the data.", w.program(), w.id, w.moveWords(), w.id)
}

func (w *wayBack) moveWords() string {
	if w.aside == "" {
		return "Move all files in " + words.Shell(w.dir) + " to another place, and leave the directory " +
			"there.\n"
	}
	return "  mv " + words.ShellPath(w.dir) + " " + words.ShellPath(w.aside) + "\n"
}

// program is the command line up to the subcommand, for a node that answers.
func (w *wayBack) program() string {
	urls := w.urls()
	if len(urls) == 0 {
		return program() + " --endpoints HOST:PORT"
	}
	return program() + " --endpoints " + words.Shell(strings.Join(urls, ","))
}

func (w *wayBack) urls() (urls []string) {
	if w.view == nil {
		return nil
	}
	for _, n := range w.view.Nodes {
		if n.Answers && n.Voter {
			urls = append(urls, n.HTTP)
		}
	}
	return urls
}

// readWords tell how to read what single nodes have without a leader, behind other words.
func (w *wayBack) readWords() string {
	if w.app.Shows == "" {
		return ""
	}
	at := "HOST:PORT"
	if urls := w.urls(); len(urls) > 0 {
		at = urls[0]
	}
	return "\nA node that runs without a leader still shows what it has:\n" + w.app.showCommand(at)
}

// pairWords is the text for a cluster of two nodes, where none can work without the other.
func (w *wayBack) pairWords(voters []uint64) string {
	other := voters[0]
	if other == w.id {
		other = voters[1]
	}
	read := w.readWords()
	if read != "" {
		read += "\nPush that to a new cluster, of 3 nodes."
	}
	return fmt.Sprintf("Node %d has the data too, but can't replace node %d alone: of 2 nodes, both "+
		"are needed for every change.\nSo this cluster can't go on. Keep both directories.",
		other, w.id) + read
}

// aloneWords is the text for a node that knows no others.
func (w *wayBack) aloneWords() string {
	return fmt.Sprintf("No other node is known that has the data.\n"+
		"If you have a copy of the directory, made while the node was stopped, put it back: what was "+
		"written since then is lost.\n"+
		"Without a copy, this keeps the damaged files and begins with an empty store:\n%s"+
		"Then start node %d again.\n"+
		"If other nodes have joined this one, they have the data. Then run this first:\n"+
		"  %s member replace %d\n"+
		"and start node %d with --join, and with the peer address of one of them in --cluster.",
		w.moveWords(), w.id, w.program(), w.id, w.id)
}
