package datadir

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/recovery"
)

// Recover calls recovery.Recover, after it has normalized the cluster ID that a user typed or
// pasted.
func Recover(dir, cluster string) (recovery.Survivor, error) {
	return recovery.Recover(dir, words.Keyword(cluster))
}

// RecoverError converts an error of Recover into a message with advice. confirm is the cluster ID
// that the user gave, and setting names the flag or parameter that carried it.
func RecoverError(dir, setting, confirm string, s recovery.Survivor, err error) error {
	var (
		locked     *disk.LockedError
		other      *recovery.ClusterError
		unfinished *storage.UnfinishedError
		foreign    *storage.ForeignError
	)
	switch {
	case errors.As(err, &locked):
		return failure.New("%v", err).
			WithNext("Stop that node first, also if it is quarantined. Nothing " +
				"was changed.")
	case errors.As(err, &other):
		return failure.New("%s belongs to cluster %s, but %s is %s", dir, other.Found, setting,
			words.Quote(confirm)).WithNext("Check that this is the right directory. Nothing was changed.")
	case errors.Is(err, recovery.ErrDatabase):
		return failure.New("the node of %s has found its database unusable: %s", dir, s.Database.Cause).
			WithNext("Nothing was changed. %s", UnusableDatabaseAdvice(dir))
	case errors.Is(err, storage.ErrNoData):
		return failure.New("%s holds no data: its node has never been part of a cluster", dir).
			WithNext("Run the command on the directory of a node that survived.")
	case errors.Is(err, recovery.ErrNothingReadable):
		cause := "its node has not received any"
		if d := s.Damage; d != nil {
			cause = d.Error()
		}
		return failure.New("no entry of %s is usable: %s", dir, cause).
			WithNext("Recover another node's " +
				"directory, or restore a backup. Nothing was changed.")
	case errors.As(err, &unfinished):
		return UnfinishedError(dir, unfinished)
	case errors.As(err, &foreign):
		return failure.New("%s: %v", dir, err).
			WithNext("Run this command with the newer release. Nothing " +
				"was changed.")
	case failure.UnsuitableDir(dir, err) != nil:
		return failure.UnsuitableDir(dir, err)
	case disk.IsFull(disk.Full(err)):
		return failure.New("no space left in %s", dir).
			WithNext("A recovery needs space for a copy of the " +
				"newest snapshot and of the log after it. Free disk space,\nand run the command again. No " +
				"data was lost.")
	}
	return failure.New("%s: %s", FileOf(err, dir), words.File(err)).WithNext("Fix that, and run the " +
		"command again. No data was lost.")
}

// UnusableDatabaseAdvice returns advice for the user about a directory whose node has found its
// database unusable.
func UnusableDatabaseAdvice(dir string) string {
	return fmt.Sprintf("Recover another node, or restore a backup. If you have the right database\n"+
		"for this node, start the node once with it, or delete %s.",
		filepath.Join(dir, storage.DatabaseFaultName))
}
