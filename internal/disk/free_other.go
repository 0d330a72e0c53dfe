//go:build !linux && !darwin

// Package disk reports free disk space, and whether a disk outlives a deploy.
package disk

// Free is not implemented on this system, so known is always false.
func Free(string) (n uint64, known bool, err error) { return 0, false, nil }
