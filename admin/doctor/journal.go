package doctor

import (
	"bufio"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
)

// journal looks at what becomes of the journal where pods come and go: what the store
// did not take when one ended must not go with it.
func (r *Report) journal(o Options) {
	dir := o.Config.JournalDir
	if !o.inPod() {
		return
	}
	mounts, err := o.mounts()
	if err != nil {
		r.add("journal_dir", dir, Warning, "what it lies on can't be found out: "+reason(err), "see that it outlives the pod")
		return
	}
	defer mounts.Close()
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	what := goesWithPod(mounts, dir)
	if what == "" {
		r.add("journal_dir", o.Config.JournalDir, OK, "lies on a volume that outlives the pod", "")
		return
	}
	r.add("journal_dir", o.Config.JournalDir, Warning,
		"lies on "+what+", and goes with the pod: what the store did not take when the pod ends is lost, and those events are found lapsed",
		"put it on a volume: the component deploy/k8s/journal does")
}

const emptyDir = "an emptyDir"

// isPodsOwn reports whether a folder is a volume whose mode kubelet has set: an emptyDir,
// or one that it gave to the pod's fsGroup. Only containers that mount it reach it.
func isPodsOwn(o Options, dir string, mode fs.FileMode) bool {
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
	return goesWithPod(mounts, dir) == emptyDir
}

// goesWithPod says on what a path lies, where that ends with the pod; see mountinfo in
// proc(5).
func goesWithPod(mountinfo io.Reader, path string) (what string) {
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
		longest = len(at) // of two at one place the later one hides the other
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
