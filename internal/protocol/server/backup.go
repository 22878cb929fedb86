package server

import (
	"context"
	"io"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/backup"
)

// freeze returns the node's state as a full backup.
func (s *Server) freeze(ctx context.Context) (io.WriterTo, error) {
	full, err := s.node.Freeze(ctx)
	if err != nil {
		return nil, err
	}
	full.Service = s.gateway.Application().DataName()
	return full, nil
}

// startBackup starts the continuous backup, if one is configured.
func (s *Server) startBackup(c *Config) {
	if c.Node.BackupQueue == nil {
		return
	}
	s.backup = backup.StartContinuous(backup.Config{
		Options: c.Backup, Service: c.Application.DataName(), Queue: c.Node.BackupQueue,
		Freeze: s.node.Freeze, Warnings: s.warnings, Logger: s.log, DataDir: c.Node.Dir,
		Author: c.backupAuthor(),
		ReadIndex: func(ctx context.Context) (uint64, bool) {
			r := s.node.Query(ctx, nil, api.ReadOptions{Kind: api.SettingsQuery})
			return r.Index, r.Code == ""
		},
	})
}

func (c *Config) backupAuthor() backup.Author {
	return backup.NewAuthor(c.Node.AdvertisePeer, c.Node.Dir)
}

// findFormerBackup implements node.Config.FindBackup. The nodes of a dev cluster find none, because
// `dev --reset` is meant to begin anew.
func (s *Server) findFormerBackup(c *Config) string {
	if c.Supervisor != nil {
		return ""
	}
	subfolder, err := backup.FindFormerSelf(c.Backup.Folder, backup.Founder{
		Node: c.Node.ID, Service: c.Application.DataName(), Author: c.backupAuthor(),
	})
	if err != nil {
		s.log.Warn("cannot check the --backup-to folder for a backup of an earlier cluster, so this "+
			"empty node may form a new one", "error", err)
	}
	return subfolder
}

// stopBackup ends the continuous backup, which first writes the log entries that are still queued.
// Call it after the node has stopped.
func (s *Server) stopBackup() {
	if s.backup != nil {
		s.backup.Close()
	}
}

// LastBackup returns the last time at which the continuous backup held every write that the
// cluster had acknowledged; it is zero if that has not happened since the start. It returns false
// if the node has no continuous backup.
func (s *Server) LastBackup() (time.Time, bool) {
	if s.backup == nil {
		return time.Time{}, false
	}
	return s.backup.LastSuccess(), true
}
