package drystone

import (
	"errors"
	"io"

	"github.com/drystone-store/drystone/internal/command/datadir"
)

// Restore writes a data directory from a backup that [Node.Backup] or the command backup has made,
// as the command restore does. It reads the backup to its end.
//
// Start one node on dir, and the others with empty directories, all with the same Options.Cluster
// and without Options.Join. They form a new cluster, which has the state of the backup.
//
// Restore refuses a dir that is in use or has files, and a backup that is damaged, cut short, or of
// a newer format. An error of the reader is wrapped. After any error, nothing was written.
func Restore(dir string, backup io.Reader) error {
	if dir == "" {
		return errors.New("cannot restore without the name of the data directory to write")
	}
	return withAdvice(datadir.RestoreStream(dir, backup))
}

// Recover makes the data directory of a stopped node the beginning of a new cluster, as the command
// recover does with --confirm. Use it only when a majority of the voters has lost its data for
// good, and no node of the old cluster runs. Acknowledged writes that only the lost nodes had are
// lost. Afterwards, start the nodes as after [Restore].
//
// clusterID guards against a wrong directory: pass the ClusterID from the node's [Node.Status]. If
// the directory has another cluster ID, the error names that ID. Recover also refuses a directory
// that is in use, has no usable entry, or belongs to a database that its node has found unusable. A
// refusal changes nothing, and a call that was interrupted can be retried.
func Recover(dir, clusterID string) error {
	dir, err := datadir.Find(dir)
	if err != nil {
		return withAdvice(err)
	}
	survivor, err := datadir.Recover(dir, clusterID)
	if err != nil {
		return withAdvice(datadir.RecoverError(dir, "clusterID", clusterID, survivor, err))
	}
	return nil
}
