//go:build !linux

package sqlitelock

// NetworkFileSystem is implemented only on Linux.
func NetworkFileSystem(string) (name string, known bool) { return "", false }
