//go:build !unix

package doctor

// mayWrite does not check permissions on this platform.
func mayWrite(string) error { return nil }
