package k8s

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// epoch is the time that every file in the images has.
const epoch = "1700000000"

// An imageFixture builds images with buildah in private storage.
type imageFixture struct {
	dir string // contains the storage and exported images
}

// newImageFixture creates a base image with the programs that the Dockerfile runs and the CA
// certificates. The Go installation is mounted at build time, to save disk space.
func newImageFixture(t *testing.T) *imageFixture {
	t.Helper()
	if _, err := exec.LookPath("buildah"); err != nil {
		t.Fatal("buildah is not installed: apt-get install buildah")
	}
	if os.Geteuid() != 0 {
		t.Fatal("building and running an image requires root")
	}
	f := &imageFixture{dir: t.TempDir()}
	base := filepath.Join(f.dir, "base")
	for _, file := range append(programFiles(t, "sh", "mkdir", "cp", "chmod"), "/etc/ssl/certs/ca-certificates.crt") {
		copyFile(t, file, filepath.Join(base, file))
	}
	for _, dir := range []string{"tmp", "usr/local/go"} {
		if err := os.MkdirAll(filepath.Join(base, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	f.buildah(t, base, "build", "--isolation", "chroot", "-t", "base", "-f", "-", ".")
	return f
}

const baseImage = `
FROM scratch
COPY . /
ENV PATH=/usr/local/go/bin:/bin HOME=/tmp GOTOOLCHAIN=local GOMODCACHE=/go/pkg/mod GOCACHE=/go/cache
`

// programFiles returns the programs' paths and those of the libraries that they
// load.
func programFiles(t *testing.T, names ...string) (files []string) {
	t.Helper()
	for _, name := range names {
		path := "/bin/" + name
		libraries, err := exec.Command("ldd", path).Output()
		if err != nil {
			t.Fatalf("ldd %s: %v", path, err)
		}
		files = append(files, path)
		for _, result := range strings.Fields(string(libraries)) {
			if strings.HasPrefix(result, "/") {
				files = append(files, result)
			}
		}
	}
	return files
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	data, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, data, 0o755); err != nil {
		t.Fatal(err)
	}
}

// buildah runs buildah in dir and returns its output. Its standard input is baseImage.
func (f *imageFixture) buildah(t *testing.T, dir string, args ...string) string {
	t.Helper()
	storage := []string{"--storage-driver", "vfs", "--root", filepath.Join(f.dir, "storage"), "--runroot", filepath.Join(f.dir, "run")}
	cmd := exec.Command("buildah", append(storage, args...)...)
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(baseImage)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		t.Fatalf("buildah %s: %v\n%s%s", args[0], err, out.Bytes(), errs.Bytes())
	}
	return strings.TrimSpace(out.String())
}

// copyBuildContext copies the files that .dockerignore allows to a directory.
func copyBuildContext(t *testing.T, to string) {
	t.Helper()
	text, err := os.ReadFile(root + "/.dockerignore")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines("!Dockerfile\n!.dockerignore\n" + string(text)) {
		name, ok := strings.CutPrefix(strings.TrimSpace(line), "!")
		info, err := os.Stat(filepath.Join(root, name))
		switch {
		case !ok || os.IsNotExist(err):
		case err != nil:
			t.Fatal(err)
		case info.IsDir():
			if err := os.CopyFS(filepath.Join(to, name), os.DirFS(filepath.Join(root, name))); err != nil {
				t.Fatal(err)
			}
		default:
			copyFile(t, filepath.Join(root, name), filepath.Join(to, name))
		}
	}
}

// build builds the oncegate image from a directory. It mounts the host's module and build
// caches, so it needs no network.
func (f *imageFixture) build(t *testing.T, from, tag, arch string, flags ...string) {
	t.Helper()
	args := []string{
		"build", "--isolation", "chroot", "--format", "docker", "--timestamp", epoch, "--platform", "linux/" + arch,
		// Docker's BuildKit sets BUILDPLATFORM automatically, but buildah needs it as an
		// argument.
		"--build-arg", "BUILDPLATFORM=" + runtime.GOOS + "/" + runtime.GOARCH,
		"--from", "localhost/base", "--build-arg", "GOPROXY=off", "--build-arg", "VERSION=1.2.3", "--build-arg", "REVISION=abc",
		"--volume", goEnv(t, "GOROOT") + ":/usr/local/go:ro",
		"--volume", goEnv(t, "GOMODCACHE") + ":/go/pkg/mod", "--volume", goEnv(t, "GOCACHE") + ":/go/cache",
	}
	f.buildah(t, from, append(append(args, flags...), "-t", tag, ".")...)
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.Command("go", "env", name).Output()
	if err != nil {
		t.Fatalf("go env %s: %v", name, err)
	}
	return strings.TrimSpace(string(out))
}

// An image contains a built image's configuration.
type image struct {
	Architecture string
	Config       struct {
		User                 string
		Env, Cmd, Entrypoint []string
		ExposedPorts         map[string]struct{}
		Labels               map[string]string
		Healthcheck          struct{ Test []string }
	}
	// layers contains the layer digests.
	layers []string
}

// push exports an image to a directory and reads its configuration.
func (f *imageFixture) push(t *testing.T, tag string) (i image) {
	t.Helper()
	out := filepath.Join(f.dir, "out-"+tag)
	f.buildah(t, f.dir, "push", "--remove-signatures", tag, "dir:"+out)
	type blob struct {
		Digest string
	}
	var manifest struct {
		Config blob
		Layers []blob
	}
	readJSON(t, filepath.Join(out, "manifest.json"), &manifest)
	readJSON(t, filepath.Join(out, strings.TrimPrefix(manifest.Config.Digest, "sha256:")), &i)
	for _, layer := range manifest.Layers {
		i.layers = append(i.layers, layer.Digest)
	}
	return i
}

func readJSON(t *testing.T, file string, into any) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, into); err != nil {
		t.Fatalf("decoding %s: %v", file, err)
	}
}
