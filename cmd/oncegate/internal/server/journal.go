package server

import (
	"fmt"
	"os"

	"oncegate/config"
	"oncegate/lock/journal"
)

// openJournal opens the journal of outcomes that have not reached the store. If that fails,
// the server still starts and keeps such outcomes only in memory.
func (s *service) openJournal(c *config.Config) {
	opened, err := journalFor(c)
	if err != nil {
		s.log.Error("could not open the journal; unsaved outcomes will be lost on exit; fix journal_dir and restart",
			"journal_dir", c.JournalDir, "error", err)
		return
	}
	s.journal = opened
	found := opened.Found
	if found.Pending > 0 {
		s.log.Info("recovered unsaved writes from the journal", "writes", found.Pending)
	}
	if found.Damaged > 0 {
		s.log.Error("journal records are damaged; their events will become unknown", "records", found.Damaged)
	}
	if found.Skipped != nil {
		s.log.Error("could not recover a journal; its events will be unknown until it is recovered", "error", found.Skipped)
	}
	if found.Torn > 0 {
		s.log.Warn("ignored an incomplete write at the end of the journal", "bytes", found.Torn)
	}
}

func journalFor(c *config.Config) (*journal.Journal, error) {
	if err := os.MkdirAll(c.JournalDir, 0o700); err != nil {
		return nil, fmt.Errorf("journal folder: %w", err)
	}
	return journal.Open(c.JournalDir, 0)
}

func (s *service) closeJournal() error {
	if s.journal == nil {
		return nil
	}
	return s.journal.Close()
}
