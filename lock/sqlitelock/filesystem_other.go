//go:build !linux

package sqlitelock

// networkFileSystem is implemented only on Linux.
func networkFileSystem(string) (name string, known bool) { return "", false }
