package vps_test

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"debug/buildinfo"
	"debug/elf"
	"encoding/hex"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// dist copies the source tree to a temporary directory, runs the prepare scripts and `make
// dist` there, and returns the output directory.
func dist(t *testing.T, from, version string, settings []string, prepare ...string) string {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	tree := testenv.Dir(t)
	copyTree(t, from, tree)
	// Build the SBOM generator once and share it between trees.
	run(t, exec.Command("make", "-C", root, "bin/tools/.sbom"))
	run(t, exec.Command("install", "-D", "-t", tree+"/bin/tools", root+"/bin/tools/cyclonedx-gomod"))
	run(t, exec.Command("touch", tree+"/bin/tools/.sbom"))
	for _, script := range prepare {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = tree
		run(t, cmd)
	}
	cmd := exec.Command("make", "dist")
	cmd.Dir = tree
	// Restore Go's default for -buildvcs, in case the environment overrides it.
	cmd.Env = append(os.Environ(), "GOFLAGS=-buildvcs=auto", "VERSION=v"+version, "SOURCE_DATE_EPOCH=1700000000", "MAKEFLAGS=")
	cmd.Env = append(cmd.Env, settings...)
	run(t, cmd)
	return tree + "/dist"
}

func run(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("running %s: %v\n%s", cmd, err, out)
	}
}

// copyTree copies the source tree without .git, build output and npm packages.
func copyTree(t *testing.T, from, to string) {
	t.Helper()
	err := filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		switch {
		case name == ".git" || name == "bin" || name == "dist" || e.Name() == "node_modules":
			if e.IsDir() {
				return filepath.SkipDir
			}
			return nil
		case e.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o755)
		case !e.Type().IsRegular():
			return nil
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(to, name), data, info.Mode().Perm())
	})
	if err != nil {
		t.Fatal(err)
	}
}

// checkDist checks the output of `make dist`. With -release.whole, it also checks that a
// build in another directory reproduces it.
func checkDist(t *testing.T, dir string) {
	for arch, machine := range map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64} {
		if arch != runtime.GOARCH && !*wholeRelease {
			continue
		}
		t.Run("static binary for "+arch, func(t *testing.T) {
			f, err := elf.Open(dir + "/oncegate-linux-" + arch)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if f.Machine != machine {
				t.Errorf("the binary is for %v", f.Machine)
			}
			for _, p := range f.Progs {
				if p.Type == elf.PT_INTERP || p.Type == elf.PT_DYNAMIC {
					t.Errorf("the binary is dynamically linked: %v", p.Type)
				}
			}
		})
		t.Run("SBOM for "+arch, func(t *testing.T) { checkSBOM(t, dir, arch) })
		t.Run("image for "+arch, func(t *testing.T) { checkImage(t, dir, arch) })
		t.Run("licenses for "+arch, func(t *testing.T) { checkLicenses(t, dir, arch) })
		t.Run("shell completion for "+arch, func(t *testing.T) { checkCompletions(t, dir, arch) })
		t.Run("package for "+arch, func(t *testing.T) {
			out, err := exec.Command("dpkg-deb", "--field", dir+"/oncegate_1.0.0_"+arch+".deb", "Package", "Version", "Architecture").CombinedOutput()
			if want := "Package: oncegate\nVersion: 1.0.0\nArchitecture: " + arch + "\n"; err != nil || string(out) != want {
				t.Errorf("got package fields %q and error %v, want %q", out, err, want)
			}
		})
	}
	t.Run("version", func(t *testing.T) {
		out, err := exec.Command(dir+"/oncegate-linux-"+runtime.GOARCH, "--version").CombinedOutput()
		if err != nil || !strings.HasPrefix(string(out), "oncegate 1.0.0 ") {
			t.Errorf("got version %q and error %v, want oncegate 1.0.0", out, err)
		}
	})
	t.Run("packaged documentation", func(t *testing.T) { checkPackagedDocs(t, dir) })
	t.Run("templates for Helm", func(t *testing.T) {
		run(t, exec.Command("cmp", dir+"/_oncegate.tpl", "../../deploy/helm/example/templates/_oncegate.tpl"))
	})
	t.Run("checksums", func(t *testing.T) { checkSums(t, dir) })
	if !*wholeRelease {
		return
	}
	t.Run("other platforms", func(t *testing.T) { checkOtherPlatforms(t, dir) })
	t.Run("reproducible build", func(t *testing.T) {
		// Build from a git repository this time, which must not change the output.
		const clone = "chown $(id -u) . && git init -q && git add -A && git -c user.name=x -c user.email=x@shop.example commit -q -m x"
		again, err := os.ReadFile(dist(t, filepath.Dir(dir), "1.0.0", append(unsignedRelease(), "IMAGES=no"), clone) + "/SHA256SUMS")
		if err != nil {
			t.Fatal(err)
		}
		first, err := os.ReadFile(dir + "/SHA256SUMS")
		if err != nil {
			t.Fatal(err)
		}
		// Leave the images out of the comparison. They are not reproducible, because buildah
		// writes a random ID into their configuration.
		first = regexp.MustCompile(`.*-image-.*\n`).ReplaceAll(first, nil)
		if !bytes.Equal(first, again) {
			t.Errorf("first:\n%s\nthen:\n%s", first, again)
		}
	})
}

// checkSBOM compares the SBOM with the module list embedded in the binary.
func checkSBOM(t *testing.T, dir, arch string) {
	name := dir + "/oncegate-linux-" + arch
	info, err := buildinfo.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(name + ".cdx.json")
	if err != nil {
		t.Fatal(err)
	}
	var sbom struct {
		BOMFormat  string
		Components []struct{ Name, Version string }
	}
	if err := json.Unmarshal(data, &sbom); err != nil {
		t.Fatal(err)
	}
	if sbom.BOMFormat != "CycloneDX" {
		t.Errorf("SBOM format = %q, want CycloneDX", sbom.BOMFormat)
	}
	listed := map[string]string{}
	for _, c := range sbom.Components {
		listed[c.Name] = c.Version
	}
	if len(info.Deps) < 10 || listed["std"] == "" {
		t.Fatalf("the binary has %d dependencies, and the SBOM says std %q", len(info.Deps), listed["std"])
	}
	for _, d := range info.Deps {
		if listed[d.Path] != d.Version {
			t.Errorf("%s %s is in the binary, and %q in the SBOM", d.Path, d.Version, listed[d.Path])
		}
	}
}

// checkSums checks that SHA256SUMS has the correct checksum for every file.
func checkSums(t *testing.T, dir string) {
	data, err := os.ReadFile(dir + "/SHA256SUMS")
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for lines := bufio.NewScanner(bytes.NewReader(data)); lines.Scan(); {
		want, name, _ := strings.Cut(lines.Text(), "  ")
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if sum := sha256.Sum256(content); hex.EncodeToString(sum[:]) != want {
			t.Errorf("%s has the wrong checksum", name)
		}
		listed = append(listed, name)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.Name() != "SHA256SUMS" && !slices.Contains(listed, e.Name()) {
			t.Errorf("%s has no checksum", e.Name())
		}
	}
}
