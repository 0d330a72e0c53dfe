package sqlitelock

// NetworkFileSystem returns the type of network file system that contains path, such as
// "NFS", or "" for a local one. SQLite is unsafe on network file systems. known is false if
// the type cannot be determined.
func NetworkFileSystem(path string) (name string, known bool) { return networkFileSystem(path) }
