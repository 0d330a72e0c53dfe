//go:build !unix

package journal

import "os"

// filesLock says that a file of another process's that lives is known as such.
const filesLock = false

// lockFile does nothing where files can't be locked: one process has the folder
// for itself.
func lockFile(*os.File) error { return nil }
