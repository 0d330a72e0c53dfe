package server

import (
	"fmt"
	"os"

	"oncegate/config"
	"oncegate/lock/journal"
)

// openJournal opens the settle journal in its folder. Where that can't be
// had, traffic passes all the same: what is pending is then kept in memory only,
// and that is said.
func (s *service) openJournal(c *config.Config) {
	opened, err := journalFor(c)
	if err != nil {
		s.log.Error("there is no settle journal: what the store does not take in time is lost if this process ends before it does; put journal_dir right and start anew",
			"journal_dir", c.JournalDir, "error", err)
		return
	}
	s.journal = opened
	found := opened.Found
	if found.Pending > 0 {
		s.log.Info("the settle journal holds what an earlier process had not brought to the store", "writes", found.Pending)
	}
	if found.Damaged > 0 {
		s.log.Error("records of the settle journal could not be read; the claims they settle will be found lapsed", "records", found.Damaged)
	}
	if found.Skipped != nil {
		s.log.Error("a settle journal could not be taken over, and is left as it is; until it is, the claims it settles will be found lapsed", "error", found.Skipped)
	}
	if found.Torn > 0 {
		s.log.Warn("a write to the settle journal had been broken off", "bytes", found.Torn)
	}
}

func journalFor(c *config.Config) (*journal.Journal, error) {
	if err := os.MkdirAll(c.JournalDir, 0o700); err != nil {
		return nil, fmt.Errorf("journal folder: %w", err)
	}
	return journal.Open(c.JournalDir, 0)
}

// closeJournal closes it, if there is one.
func (s *service) closeJournal() error {
	if s.journal == nil {
		return nil
	}
	return s.journal.Close()
}
