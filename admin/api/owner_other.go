//go:build !unix

package api

import "os"

const dontFollow = 0

// checkOwner accepts every file, because this platform has no Unix file ownership.
func checkOwner(*os.File, string) error { return nil }
