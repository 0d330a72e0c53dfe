package doctor

import (
	"bufio"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
)

// journal checks that, in Kubernetes, the journal is on a volume that outlives the pod.
// Otherwise writes that are waiting for the store are lost with the pod.
func (r *Report) journal(o Options) {
	dir := o.Config.JournalDir
	if !o.inPod() {
		return
	}
	mounts, err := o.mounts()
	if err != nil {
		r.add("journal_dir", dir, Warning, "cannot determine its volume: "+reason(err), "make sure that the directory outlives the pod")
		return
	}
	defer mounts.Close()
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	what := ephemeralMount(mounts, dir)
	if what == "" {
		r.add("journal_dir", o.Config.JournalDir, OK, "is on a volume that outlives the pod", "")
		return
	}
	r.add("journal_dir", o.Config.JournalDir, Warning,
		"is on "+what+"; if the pod is deleted during a store outage, unsaved results are lost and their events become unknown",
		"use a persistent volume, as in the component deploy/k8s/journal")
}

const emptyDir = "an emptyDir"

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
	return ephemeralMount(mounts, dir) == emptyDir
}

// ephemeralMount checks whether path is on storage that is deleted with the pod. If so, it
// returns a description such as "an emptyDir", and otherwise "". See proc(5) for the
// mountinfo format.
func ephemeralMount(mountinfo io.Reader, path string) (what string) {
	longest := -1
	lines := bufio.NewScanner(mountinfo)
	for lines.Scan() {
		own, kind, found := strings.Cut(lines.Text(), " - ")
		f, k := strings.Fields(own), strings.Fields(kind)
		if !found || len(f) < 5 || len(k) < 1 {
			continue
		}
		root, at := f[3], f[4]
		within := path == at || at == "/" || strings.HasPrefix(path, at+"/")
		if !within || len(at) < longest {
			continue
		}
		longest = len(at) // a later mount at the same path hides the earlier one
		switch {
		case strings.Contains(root, "/kubernetes.io~empty-dir/"):
			what = emptyDir
		case k[0] == "tmpfs":
			what = "memory (tmpfs)"
		case k[0] == "overlay":
			what = "the container's own file system"
		default:
			what = ""
		}
	}
	return what
}
