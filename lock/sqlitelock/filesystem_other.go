//go:build !linux && !darwin

package sqlitelock

// NetworkFileSystem is implemented only on Linux and macOS.
func NetworkFileSystem(string) (name string, known bool) { return "", false }
