//go:build !unix

package api

import "os"

const dontFollow = 0

// ownAlone can't tell here whose a file is.
func ownAlone(*os.File, string) error { return nil }
