package recoverycmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// NewBackup returns the backup command.
func NewBackup(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "backup FILE",
		Short: "Save a backup of the cluster's data",
		Long: `Save all of the cluster's data, with every write that was acknowledged before, to FILE.
With -, write it to standard output. Any node can send the backup; it needs a majority.
A token needs the role backup or admin.

FILE gets mode 0600, and appears only when it is complete and verified. An existing FILE is
replaced only then; a symbolic link is followed, and stays. The backup is not encrypted.
If FILE is the backup of another cluster, it is kept as FILE.CLUSTERID, with a warning.

--timeout limits the wait for a node to start the backup, and not the transfer.
To back up every write as it happens, see drystone serve --backup-to.`,
		Example: strings.ReplaceAll(`  NAME backup today.backup
  NAME backup - | gzip > $(date +%F).backup.gz`, "NAME", g.App.Name),
		Args: cli.ExactArgs("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			g.WarnOfEmptyVariables(c)
			ctx, stop := cli.Interruptible()
			defer stop()
			credentials, err := g.Credentials()
			if err != nil {
				return err
			}
			d := &download{Globals: g, command: c, path: args[0], credentials: credentials}
			return d.run(ctx)
		},
	}
}

const (
	// backupStallTimeout is how long a backup may deliver no bytes before it counts as failed.
	backupStallTimeout = 30 * time.Second
	// backupBackoff is the delay before all nodes are tried again.
	backupBackoff = 200 * time.Millisecond
)

var errBackupStalled = errors.New("the node stopped sending")

// download is one run of the backup command.
type download struct {
	*cli.Globals
	command     *cobra.Command
	path        string
	progress    *cli.Progress
	credentials httpclient.Credentials
	nodes       []string // URLs of the nodes to try, in order

	out      io.Writer       // the destination
	file     *backup.NewFile // same as out; nil if out is a stream, which cannot be rewritten
	filePath string          // path with its symbolic links followed; set with file
	written  int64           // bytes written to out
	writeErr error           // error of the last write to out
}

func (d *download) run(ctx context.Context) error {
	closeOut, err := d.open()
	if err != nil {
		return err
	}
	defer closeOut()
	d.progress = cli.StartProgress(d.command, "receiving the backup")
	defer d.progress.Stop()
	h, err := d.fetch(ctx)
	d.progress.Stop()
	if err == nil && d.writeErr == nil && d.file != nil {
		err = d.commit(h.Cluster)
	}
	switch {
	case d.writeErr != nil:
		return d.cannotWrite(d.writeErr)
	case err != nil:
		return err
	}
	report := d.command.OutOrStdout()
	if d.file == nil {
		report = d.command.ErrOrStderr()
	}
	if d.JSON {
		return cli.PrintJSON(report, struct {
			File string `json:"file"`
			backup.Origin
			backup.Position
			Bytes int64 `json:"bytes"`
		}{d.path, h.Origin, h.Position, d.written})
	}
	d.command.PrintErrf("saved cluster %s up to %s to %s (%s)\n", h.Cluster,
		formatPosition(h.Position), d.destination(), words.Size(uint64(d.written)))
	return nil
}

// commit moves the finished backup file into place. cluster is the ID of the cluster that was
// backed up. If the file that it replaces may be another cluster's backup, commit first keeps that
// file under a second name.
func (d *download) commit(cluster string) error {
	former := findFormerFile(d.filePath, cluster)
	if former == nil {
		return d.commitFile()
	}
	name, err := former.keep()
	if err != nil {
		former.putBack()
		return cli.Errorf("%s is %s, and cannot be kept under another name: %s; no backup was saved",
			d.path, former.describe(), words.File(err)).
			WithNext("The file is unchanged. Move it away, or give another FILE.")
	}
	err = d.commitFile()
	if err != nil && former.putBack() {
		return err
	}
	d.command.PrintErrf("warning: %s was %s, which is kept as %s\n"+
		"  The nodes are now cluster %s. If they have lost their data, check the kept file\n"+
		"  with `inspect`, and restore it. If you have just restored them, or no longer need it,\n"+
		"  delete it.\n",
		d.path, former.describe(), words.ShellPath(name), cluster)
	return err
}

func (d *download) commitFile() error {
	if err := d.file.Commit(); err != nil {
		return d.cannotWrite(err)
	}
	return nil
}

func (d *download) destination() string {
	if d.path == "-" {
		return "standard output"
	}
	return d.path
}

func (d *download) cannotWrite(err error) *cli.Failure {
	return cli.Errorf("cannot write to %s: %s; no backup was saved", d.destination(), words.File(err))
}

// open opens the destination. A device or a named pipe is written directly, and never replaced.
func (d *download) open() (closeOut func(), err error) {
	closeOut = func() {}
	switch info, missing := os.Stat(d.path); {
	case d.path == "":
		return nil, cli.Usagef("FILE is empty: give a file name, or - for standard output")
	case d.path == "-":
		d.out = d.command.OutOrStdout()
	case missing == nil && info.IsDir() || strings.HasSuffix(d.path, "/"):
		return nil, cli.Errorf("%s is a directory", d.path).
			WithNext("Give the name of a file, such as %s.",
				words.ShellPath(filepath.Join(d.path, d.App.Name+".backup")))
	case missing == nil && !info.Mode().IsRegular():
		var stream *os.File
		stream, err = os.OpenFile(d.path, os.O_WRONLY, 0)
		d.out, closeOut = stream, func() { stream.Close() }
	default:
		err, closeOut = d.createFile(), func() { d.file.Close() }
	}
	switch {
	case err != nil:
		return nil, d.cannotWrite(err)
	case cli.Terminal(d.out) != nil:
		closeOut()
		return nil, cli.Usagef("%s is a terminal, and a backup is binary", d.destination()).
			WithNext("Give a file name, or redirect the output.")
	}
	return closeOut, nil
}

// createFile creates the output file, and discards the partial file of any earlier attempt. If
// d.path is a symbolic link, the backup will replace the link's target, and the link stays.
func (d *download) createFile() error {
	path, err := followLinks(d.path)
	if err != nil {
		return err
	}
	file, err := backup.Create(path)
	if err != nil {
		return err
	}
	if d.file != nil {
		d.file.Close()
	}
	d.out = file
	d.file = file
	d.filePath = path
	d.written = 0
	return nil
}

// followLinks returns the file that a write to path would go to. Unlike filepath.EvalSymlinks, it
// also follows a link to a file that does not exist yet.
func followLinks(path string) (string, error) {
	for {
		// Stat detects a loop of links, and a link that the kernel forbids this user to follow.
		if _, err := os.Stat(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		dir, name := filepath.Split(path)
		dir, err := filepath.EvalSymlinks(dir + ".")
		if err != nil {
			return "", err
		}
		path = filepath.Join(dir, name)
		target, err := os.Readlink(path)
		if err != nil {
			return path, nil // it is not a link
		}
		if path = target; !filepath.IsAbs(target) {
			// Do not use filepath.Join. It resolves ".." textually, which is wrong after a symbolic link.
			path = dir + "/" + target
		}
	}
}

func (d *download) Write(b []byte) (n int, _ error) {
	n, d.writeErr = d.out.Write(b)
	d.written += int64(n)
	d.progress.Add(n)
	return n, d.writeErr
}

// fetch tries the nodes in turn until one has sent a whole backup. It tries each at least once, and
// starts no further round after --timeout.
func (d *download) fetch(ctx context.Context) (backup.Header, error) {
	d.nodes = slices.Clone(d.Servers())
	var failure *client.Error
	for deadline := time.Now().Add(d.Timeout); ; {
		for node, credentials := range d.sources(ctx) {
			h, e := d.fetchFrom(ctx, node, credentials)
			switch {
			case e == nil || d.writeErr != nil:
				return h, nil
			case ctx.Err() != nil:
				return h, cli.Errorf("interrupted; no backup was saved")
			case failure != nil && failure.Code == string(api.CodeNoLeader) && isOutOfService(e):
			case e.Status != 0 || failure == nil || failure.Code == client.CodeUnreachable:
				failure = e // an error from a node is more useful than "unreachable"
			}
			if d.isPermanent(e) || d.file == nil && d.written > 0 {
				return h, d.CallFailure(e)
			}
			if d.written > 0 {
				if err := d.createFile(); err != nil {
					return h, d.cannotWrite(err)
				}
			}
		}
		// Start no further round after status 500, which means that the node failed to write the backup.
		// The node may have copied its whole database for that attempt, and would do so for each retry.
		if time.Until(deadline) < backupBackoff || failure.Status == http.StatusNotFound ||
			failure.Status == http.StatusInternalServerError {
			return backup.Header{}, d.CallFailure(failure)
		}
		// No node succeeded in this round, perhaps because all are slow. In the next round, let the
		// status requests of probe wait up to the deadline.
		d.credentials.Pace = &httpclient.Pace{Limit: time.Until(deadline)}
		ctxtime.Sleep(ctx, backupBackoff)
	}
}

// sources yields each node's URL once for each of its network addresses, with the credentials for
// that address. It includes the nodes that probe appends to d.nodes during the iteration.
func (d *download) sources(ctx context.Context) iter.Seq2[string, httpclient.Credentials] {
	return func(yield func(string, httpclient.Credentials) bool) {
		for i := 0; i < len(d.nodes); i++ {
			lookup, cancel := context.WithTimeout(ctx, d.Timeout)
			addresses := d.credentials.ForEachAddress(lookup, d.nodes[i])
			cancel()
			for _, credentials := range addresses {
				if !yield(d.nodes[i], credentials) {
					return
				}
			}
		}
	}
}

// isOutOfService reports whether e means that the responding node is quarantined, bootstrapping or
// draining. Such an error concerns only that node, so fetch prefers to report another node's error
// that the cluster has no leader.
func isOutOfService(e *client.Error) bool {
	return slices.Contains([]string{
		string(api.CodeQuarantined), string(api.CodeBootstrapping), string(api.CodeDraining),
	}, e.Code)
}

// isPermanent reports whether e is an error that neither a retry nor another node can fix. Status
// 404 is not permanent: it comes from a node of an older release, and another node may be newer.
func (d *download) isPermanent(e *client.Error) bool {
	return d.AdviseTLS(e) != "" || e.Status/100 == 4 && e.Status != http.StatusNotFound &&
		e.Status != http.StatusTooManyRequests
}

// fetchFrom copies a backup from one node to the destination, and verifies it on the way.
func (d *download) fetchFrom(ctx context.Context, node string, c httpclient.Credentials) (
	backup.Header, *client.Error,
) {
	if e := d.probe(ctx, node, c); e != nil {
		return backup.Header{}, e
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(d.Timeout+time.Second, func() { cancel(errBackupStalled) })
	defer stall.Stop()
	reply, err := httpclient.Do(ctx, http.MethodGet, node+"/v1/drystone.backup", c, nil)
	if errors.Is(err, errBackupStalled) {
		return backup.Header{}, backupError(node, client.CodeNoAnswer,
			"%s did not start the backup within %v", node, d.Timeout)
	} else if err != nil {
		return backup.Header{}, unreachableError(node, err)
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return backup.Header{}, readProblem(node, reply)
	}
	h, err := backup.Verify(io.TeeReader(stallReader{reply.Body, stall}, d), "the stream")
	if err == nil {
		return h, nil
	}
	cause := httpclient.FormatError(err)
	damage, damaged := errors.AsType[*backup.DamageError](err)
	if damaged && damage.Failed {
		e := backupError(node, string(gateway.CodeInternal), "The backup from %s failed after %s: %s",
			node, words.Size(uint64(d.written)), damage.Detail)
		e.Status, e.Next = http.StatusInternalServerError, "Fix that, or use another node."
		return h, e
	} else if damaged {
		cause = err.Error()
	}
	e := backupError(node, client.CodeNoAnswer, "The backup from %s failed after %s: %s", node,
		words.Size(uint64(d.written)), cause)
	if errors.Is(err, backup.ErrNewerFormat) {
		e.Next = "Use the release that the node runs."
	}
	return h, e
}

// probe requests a node's status before the backup is requested, and returns an error if the node
// hangs or has no leader. The backup request would detect these two cases only after its whole
// timeout. Other failures are left for the backup request to report. If the node is a follower with
// a full disk, probe adds the leader to d.nodes.
func (d *download) probe(ctx context.Context, node string, c httpclient.Credentials) *client.Error {
	s, err := httpclient.Status(ctx, node, c)
	switch {
	case err != nil && httpclient.IsTimeout(err):
		return unreachableError(node, err)
	case err != nil, s.Health == api.HealthQuarantined:
		return nil
	case s.LeaderID == 0:
		e := backupError(node, string(api.CodeNoLeader), "Node %d has no leader, so it cannot confirm "+
			"that it has all acknowledged writes", s.NodeID)
		e.Status = http.StatusServiceUnavailable
		return e
	}
	// A follower with a full disk may be unable to catch up, and then only the leader can help.
	for _, m := range s.Members {
		sameScheme := strings.HasPrefix(m.HTTP, "https://") == strings.HasPrefix(node, "https://")
		if url, err := nodeconfig.NodeURL(m.HTTP); s.Health == api.HealthDiskFull && m.ID == s.LeaderID &&
			m.ID != s.NodeID && err == nil && sameScheme && !slices.Contains(d.nodes, url) {
			d.nodes = append(d.nodes, url)
		}
	}
	return nil
}

// stallReader detects a stalled download. Its timer runs only during a Read, so the time that the
// caller spends writing to a slow destination does not count.
type stallReader struct {
	from  io.Reader
	timer *time.Timer
}

func (r stallReader) Read(b []byte) (int, error) {
	r.timer.Reset(backupStallTimeout)
	defer r.timer.Stop()
	return r.from.Read(b)
}

func backupError(node, code, format string, args ...any) *client.Error {
	return &client.Error{
		Code: code, Title: "The backup failed", Endpoint: node, Outcome: client.OutcomeNotApplied,
		Detail: fmt.Sprintf(format, args...) + "; no backup was saved.", RetrySafe: true,
		Next: "Check the nodes with `drystone status`, and run the command again.",
	}
}

func unreachableError(node string, err error) *client.Error {
	e := backupError(node, client.CodeUnreachable, "Cannot reach %s: %s", node,
		httpclient.FormatError(err))
	if httpclient.MayBeWrongPort(err) {
		e.Next = cli.WrongPortAdvice
	}
	return e
}

// readProblem decodes the error in the body of a failed response.
func readProblem(node string, reply *http.Response) *client.Error {
	e := &client.Error{}
	if json.NewDecoder(io.LimitReader(reply.Body, 1<<20)).Decode(e) != nil || e.Code == "" {
		e = backupError(node, client.CodeNotDrystone, "%s responded with %s", node, reply.Status)
	}
	e.Endpoint, e.Status = node, reply.StatusCode
	return e
}
