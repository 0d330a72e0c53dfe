package doctor

import (
	"io/fs"

	"oncegate/internal/disk"
)

// isPodVolume reports whether dir is an emptyDir or a volume owned by the pod's fsGroup. The
// kubelet gives these a permissive mode, but only containers that mount them have access.
func isPodVolume(o Options, dir string, mode fs.FileMode) bool {
	if !o.inPod() {
		return false
	}
	if mode&fs.ModeSetgid != 0 && mode&0o002 == 0 {
		return true
	}
	mounts, err := o.mounts()
	if err != nil {
		return false
	}
	defer mounts.Close()
	return disk.MountOf(mounts, dir).Storage() == disk.EmptyDir
}
