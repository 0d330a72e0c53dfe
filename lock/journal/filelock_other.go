//go:build !unix

package journal

import "os"

// canLockFiles reports whether lockFile can detect that another process is using a file.
const canLockFiles = false

// lockFile does nothing on this platform, so processes must not share a journal directory.
func lockFile(*os.File) error { return nil }
