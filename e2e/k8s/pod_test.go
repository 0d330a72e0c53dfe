package k8s

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"oncegate/internal/testenv"
)

// A pod simulates a Kubernetes pod. It has its own network namespace, so the manifests'
// fixed ports are always free.
type pod struct {
	pause *testenv.Process
	files string // the container's root directory
	hosts string // extra lines for /etc/hosts
	// volumes contains the mounted ConfigMaps and Secrets by volume name.
	volumes map[string]*volume
}

const podIP = "10.1.2.3"

// newPod makes a pod without containers.
func newPod(t *testing.T) *pod {
	t.Helper()
	p := &pod{files: testenv.Dir(t), volumes: map[string]*volume{}}
	if err := os.Chmod(p.files, 0o755); err != nil {
		t.Fatal(err)
	}
	p.pause = testenv.NewProcess(testenv.Command{
		Name: "pause", Path: lookPath(t, "unshare"), Args: []string{"--net", "sh", "-c", "ip address add " + podIP + " dev lo && ip link set lo up && exec sleep infinity"},
		Env: os.Environ(), StopSignal: unix.SIGKILL, Ready: func() error { return p.inside(loopbackIsUp) },
	})
	t.Cleanup(func() { p.pause.Stop(t) })
	p.pause.Start(t)
	return p
}

func loopbackIsUp() error {
	l, err := net.Listen("tcp", "127.0.0.1:1")
	if err != nil {
		return err
	}
	defer l.Close()
	return checkDial("127.0.0.1:1")
}

func checkDial(address string) error {
	c, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return err
	}
	return c.Close()
}

func (p *pod) network() string { return fmt.Sprintf("/proc/%d/ns/net", p.pause.Pid()) }

// inside calls f in the pod's network namespace. Sockets that f creates stay in that
// namespace.
func (p *pod) inside(f func() error) (err error) {
	// A network namespace applies to one thread, so stay on this thread and restore its
	// namespace afterwards. If Go discarded the thread instead, Pdeathsig would kill any
	// child processes that the thread started.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer own.Close()
	theirs, err := os.Open(p.network())
	if err != nil {
		return err
	}
	defer theirs.Close()
	if same, err := sameFile(own, theirs); same || err != nil {
		return errors.Join(errors.New("the pod has no network yet"), err)
	}
	if err := unix.Setns(int(theirs.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter the pod's network: %w", err)
	}
	defer func() {
		if back := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); back != nil {
			panic(fmt.Sprintf("cannot restore the thread's network namespace: %v", back))
		}
	}()
	return f()
}

func sameFile(a, b *os.File) (bool, error) {
	one, err := a.Stat()
	if err != nil {
		return false, err
	}
	two, err := b.Stat()
	return err == nil && os.SameFile(one, two), err
}

// client returns an HTTP client that connects from inside the pod.
func (p *pod) client() *http.Client {
	dial := func(ctx context.Context, network, address string) (c net.Conn, err error) {
		err = p.inside(func() (err error) {
			c, err = (&net.Dialer{}).DialContext(ctx, network, address)
			return err
		})
		return c, err
	}
	return &http.Client{Timeout: time.Minute, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
}

// appCheckPath is requested by the sidecar to find out whether the app has started.
const appCheckPath = "/oncegate-ready"

// app starts a server in the pod and returns a function that counts its requests.
func (p *pod) app(t *testing.T, address string) (count func() int) {
	t.Helper()
	l := p.listen(t, address)
	requests := make(chan struct{}, 100)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != appCheckPath {
			requests <- struct{}{}
		}
		_, _ = io.WriteString(w, "done")
	})}
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	t.Cleanup(func() {
		server.Close()
		<-served
	})
	return func() int { return len(requests) }
}

// listen listens in the pod.
func (p *pod) listen(t *testing.T, address string) (l net.Listener) {
	t.Helper()
	err := p.inside(func() (err error) {
		l, err = net.Listen("tcp", address)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// A container is the oncegate container of a pod.
type container struct {
	*testenv.Process
	args []string // nsenter's arguments, up to and including the oncegate binary
	env  []string
}

// start starts the sidecar with the environment, volumes and user from its manifest. secret
// is the data of the "oncegate" Secret.
func (p *pod) start(t *testing.T, m *Manifests, pods *corev1.PodTemplateSpec, secret map[string]string) *container {
	t.Helper()
	spec := &pods.Spec
	c, ok := Sidecar(spec)
	if !ok {
		t.Fatal("the pod has no oncegate")
	}
	copyFile(t, static(t), filepath.Join(p.files, "usr/bin/oncegate"))
	p.limit(t, c.Resources.Limits.Memory().Value())
	makeMountPoint(t, filepath.Join(p.files, "etc/hosts"))
	hosts := filepath.Join(testenv.Dir(t), "hosts")
	if err := os.WriteFile(hosts, []byte("127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n"+p.hosts), 0o644); err != nil {
		t.Fatal(err)
	}
	user := fmt.Sprintf("%d:%d", *c.SecurityContext.RunAsUser, *c.SecurityContext.RunAsGroup)
	run := &container{args: []string{"--net=" + p.network(), "unshare", "--mount", "./contain.sh", p.files, user, hosts + "=/etc/hosts=ro"}}
	for _, mount := range c.VolumeMounts {
		makeMountPoint(t, filepath.Join(p.files, mount.MountPath))
		dir := p.volume(t, m, pods, mount.Name, secret, int(*c.SecurityContext.RunAsUser))
		how := ""
		if mount.ReadOnly {
			how = "=ro"
		}
		run.args = append(run.args, dir+"="+mount.MountPath+how)
	}
	run.args = append(run.args, "--", "/usr/bin/oncegate")
	run.env = append(imageEnv(t), "PATH="+os.Getenv("PATH"))
	args := slices.Clone(c.Args)
	for _, v := range c.Env {
		value := v.Value
		if v.ValueFrom != nil && v.ValueFrom.SecretKeyRef != nil {
			if value, ok = secret[v.ValueFrom.SecretKeyRef.Key]; !ok || v.ValueFrom.SecretKeyRef.Name != "oncegate" {
				t.Fatalf("variable %s refers to a missing secret: %+v", v.Name, v.ValueFrom.SecretKeyRef)
			}
		}
		if v.ValueFrom != nil && v.ValueFrom.FieldRef != nil && v.ValueFrom.FieldRef.FieldPath == "status.podIP" {
			value = podIP
		}
		if v.Name == "POD_KIND" {
			value = pods.Annotations["oncegate/pod"]
		}
		run.env = append(run.env, v.Name+"="+value)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "$("+v.Name+")", value)
		}
	}
	run.Process = testenv.Run(t, testenv.Command{
		Name: "oncegate", Path: lookPath(t, "nsenter"), Args: slices.Concat(run.args, args), Env: run.env, FailOnCrash: true,
		Ready: func() error { return p.probe(c.LivenessProbe) },
	})
	return run
}

// limit writes the cgroup files from which oncegate reads its memory limit.
func (p *pod) limit(t *testing.T, bytes int64) {
	t.Helper()
	for name, text := range map[string]string{
		"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": fmt.Sprintf("%d\n", bytes),
		"proc/self/mountinfo": "30 23 0:26 / /sys/fs/cgroup rw,nosuid,nodev,noexec,relatime shared:4 - cgroup2 cgroup rw\n",
	} {
		file := filepath.Join(p.files, name)
		makeMountPoint(t, filepath.Dir(file))
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// exec runs an oncegate subcommand in the container.
func (c *container) exec(args ...string) (string, error) {
	cmd := exec.Command("nsenter", append(slices.Clone(c.args), args...)...)
	cmd.Env = c.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// volume creates the named volume and returns its directory.
func (p *pod) volume(t *testing.T, m *Manifests, pods *corev1.PodTemplateSpec, name string, secret map[string]string, user int) string {
	t.Helper()
	spec := &pods.Spec
	i := slices.IndexFunc(spec.Volumes, func(v corev1.Volume) bool { return v.Name == name })
	if i < 0 {
		t.Fatalf("no volume %s", name)
	}
	switch v := spec.Volumes[i]; {
	case v.ConfigMap != nil:
		c := m.ConfigMaps[v.ConfigMap.Name]
		if c == nil {
			t.Fatalf("no ConfigMap %s among %q", v.ConfigMap.Name, m.configMaps())
		}
		p.volumes[name] = newVolume(t, c.Data)
		return p.volumes[name].dir
	case v.DownwardAPI != nil:
		files := map[string]string{}
		for _, item := range v.DownwardAPI.Items {
			annotation := strings.TrimSuffix(strings.TrimPrefix(item.FieldRef.FieldPath, "metadata.annotations['"), "']")
			files[item.Path] = pods.Annotations[annotation]
		}
		p.volumes[name] = newVolume(t, files)
		return p.volumes[name].dir
	case v.Secret != nil && v.Secret.SecretName == "oncegate":
		p.volumes[name] = newVolume(t, secret)
		return p.volumes[name].dir
	case p.volumes[name] != nil: // filled by an init container
		return p.volumes[name].dir
	case v.EmptyDir != nil || v.PersistentVolumeClaim != nil:
		dir := testenv.Dir(t)
		if err := os.Chown(dir, user, user); err != nil { // equivalent to mode 0777 or fsGroup
			t.Fatal(err)
		}
		return dir
	default:
		t.Fatalf("volume %s has an unsupported type", name)
		return ""
	}
}
