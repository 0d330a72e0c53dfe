package lock

// A Journal keeps a Gate's pending writes for the next process. What it gives out may
// have been given out before, which the versions make harmless. It is safe for
// concurrent use. Texts given to it are its own from then on.
type Journal interface {
	// Number returns a number for a write that is about to be written: whoever has
	// made it in the meantime strikes it off by that.
	Number() uint64
	// Write returns when writes are on disk. Its error means that some may not be.
	Write(writes []SavedWrite) error
	// Strike takes writes off that were made. It need not be on disk at once.
	Strike(numbers []uint64)
	// Has reports whether a write is kept.
	Has(number uint64) bool
	// Take returns, once, the writes that processes have left which had ended when the
	// journal was opened.
	Take() []SavedWrite
	// Adopt returns those of processes that have ended since. With an error there may
	// be some all the same.
	Adopt() ([]SavedWrite, error)
}

// A SavedWrite is a pending write as a Journal keeps it. The text is a JSON object on one
// line. It holds answers of the app's and may hold requests; see Options.Seal.
type SavedWrite struct {
	Number uint64
	Text   []byte
}

// savedBefore makes pending writes of what a journal gave out. Which of them can't be read
// the journal has said.
func savedBefore(found []SavedWrite) []*pendingWrite {
	writes := make([]*pendingWrite, 0, len(found))
	for _, w := range found {
		if d, err := readSaved(w.Text); err == nil {
			d.saved = w.Number
			writes = append(writes, d)
		}
	}
	return writes
}
