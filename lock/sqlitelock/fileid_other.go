//go:build !linux

package sqlitelock

import "os"

func sameInode(string, os.FileInfo) bool { return false }
