package faults

import "testing"

// NewDisk returns a directory and a function that fills its file system. fill is nil without
// permission to mount.
func NewDisk(t testing.TB) (dir string, fill func() (free func() error, err error)) {
	d, own := newDisk(t)
	if !own {
		return d.dir, nil
	}
	return d.dir, d.fill
}
