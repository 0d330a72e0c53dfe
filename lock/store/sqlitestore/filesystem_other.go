//go:build !linux && !darwin

package sqlitestore

// NetworkFileSystem is implemented only on Linux and macOS.
func NetworkFileSystem(string) (name string, known bool) { return "", false }
