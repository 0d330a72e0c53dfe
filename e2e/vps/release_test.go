package vps_test

import (
	"debug/macho"
	"flag"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"oncegate/e2e/vps"
	"oncegate/internal/testenv"
)

var wholeRelease = flag.Bool("release.whole", false, "build for every platform, build twice, and run the arm64 binary under qemu")

// unsignedRelease returns the make variables for an unsigned release. It covers only this
// platform unless -release.whole is set.
func unsignedRelease() []string {
	if *wholeRelease {
		return []string{"SIGNING_KEY="}
	}
	return []string{"SIGNING_KEY=", "SYSTEMS=linux", "ARCHES=" + runtime.GOARCH}
}

// bash runs a script in a folder, with arguments, and returns what it printed.
func bash(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	cmd := exec.Command("bash", append([]string{"-euo", "pipefail", "-c", script, "bash"}, args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("running %s: %v\n%s", script, err, out)
	}
	return string(out)
}

func wantTexts(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			t.Errorf("%q is missing in:\n%s", text, out)
		}
	}
}

// throwawayKey returns the file of a new signing key.
func throwawayKey(t *testing.T) string {
	dir := testenv.Dir(t)
	bash(t, dir, `export GNUPGHOME=$PWD; trap 'gpgconf --kill all' EXIT
gpg --batch --passphrase '' --quick-generate-key 'a test' ed25519 sign never
gpg --batch --export-secret-keys > release.key`)
	return dir + "/release.key"
}

// checkImage loads the image archive with buildah and checks that it contains the released
// binary and licenses.
func checkImage(t *testing.T, dist, arch string) {
	wantTexts(t, bash(t, t.TempDir(), `b() { buildah --storage-driver vfs --root "$PWD/storage" --runroot "$PWD/run" "$@"; }
c=$(b from --quiet "docker-archive:$1/oncegate-image-$2.tar")
cmp "$(b mount "$c")/usr/bin/oncegate" "$1/oncegate-linux-$2"
for file in LICENSE THIRD_PARTY_LICENSES; do cmp "$(b mount "$c")/usr/share/doc/oncegate/$file" "$1/$file"; done
stat -c 'state of %u' "$(b mount "$c")/var/lib/oncegate"
b inspect --format '{{.FromImage}} {{.Docker.Architecture}} {{.Docker.Config.User}} {{.Docker.Config.Entrypoint}}' "$c"`, dist, arch),
		"state of 65532", "/oncegate:1.0.0 "+arch+" 65532:65532 [/usr/bin/oncegate]")
}

func checkOtherPlatforms(t *testing.T, dist string) {
	wantTexts(t, bash(t, dist, "qemu-aarch64 oncegate-linux-arm64 --version && qemu-aarch64 oncegate-linux-arm64 demo --once"), "linux/arm64")
	for arch, cpu := range map[string]macho.Cpu{"amd64": macho.CpuAmd64, "arm64": macho.CpuArm64} {
		f, err := macho.Open(dist + "/oncegate-darwin-" + arch)
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
		if f.Cpu != cpu {
			t.Errorf("the binary for %s is for %v", arch, f.Cpu)
		}
	}
}

// checkPackagedDocs checks that the package contains the runbook, alerts and Grafana
// dashboard, with no broken links.
func checkPackagedDocs(t *testing.T, dist string) {
	pages := bash(t, t.TempDir(), `dpkg-deb --extract "$1" . && cd usr/share/doc/oncegate
test -s deploy/grafana/oncegate.json
grep -qF '](../../deploy/prometheus/oncegate.rules.yml)' docs/guides/runbook.md
find "$PWD" -name '*.md'`, dist+"/oncegate_1.0.0_"+runtime.GOARCH+".deb")
	link := regexp.MustCompile(`\]\(([\w./-]+)[#)]`)
	for page := range strings.FieldsSeq(pages) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range link.FindAllStringSubmatch(string(text), -1) {
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), m[1])); err != nil {
				t.Errorf("%s has a broken link: %v", filepath.Base(page), err)
			}
		}
	}
}

// checkLicenses checks that the release and its package contain the source tree's licenses.
func checkLicenses(t *testing.T, dist, arch string) {
	bash(t, t.TempDir(), `dpkg-deb --extract "$1/oncegate_1.0.0_$2.deb" .
for file in LICENSE THIRD_PARTY_LICENSES; do
	cmp "$1/../$file" "$1/$file"
	cmp "$1/../$file" "usr/share/doc/oncegate/$file"
done`, dist, arch)
}

// checkCompletions checks that the package has each shell's completion script where that shell looks
// for it.
func checkCompletions(t *testing.T, dist, arch string) {
	bash(t, t.TempDir(), `dpkg-deb --extract "$1/oncegate_1.0.0_$2.deb" .
"$3" completion bash | cmp - usr/share/bash-completion/completions/oncegate
"$3" completion zsh | cmp - usr/share/zsh/vendor-completions/_oncegate
"$3" completion fish | cmp - usr/share/fish/vendor_completions.d/oncegate.fish`, dist, arch, dist+"/oncegate-linux-"+runtime.GOARCH)
}

// wantFailure checks that a script fails and that its output contains all the texts.
func wantFailure(t *testing.T, m *vps.Machine, script string, texts ...string) {
	t.Helper()
	out, err := m.Try(t, script)
	if err == nil {
		t.Errorf("%s succeeded:\n%s", script, out)
	}
	wantTexts(t, out, texts...)
}

const installGuide = "../../docs/guides/install.md"

// releaseURL returns the address from which the guide downloads a release.
func releaseURL(t *testing.T) *url.URL {
	t.Helper()
	text, err := os.ReadFile(installGuide)
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`sh install\.sh (https://\S+)`).FindSubmatch(text)
	if found == nil {
		t.Fatal("the guide passes no URL to install.sh")
	}
	address, err := url.Parse(string(found[1]))
	if err != nil {
		t.Fatal(err)
	}
	return address
}

// releaseSite serves /srv/release at any path. Like GitHub, it redirects the request for each file.
const releaseSite = `server {
	listen 443 ssl;
	ssl_certificate /etc/ssl/release.pem;
	ssl_certificate_key /etc/ssl/release.pem;
	location ^~ /assets/ { alias /srv/release/; }
	location ~ /([^/]+)$ { return 302 /assets/$1; }
}
`

// followInstall checks that install.sh rejects tampered releases, and then runs the commands
// in docs/guides/install.md.
func followInstall(t *testing.T, unsigned, signed string) {
	m := vps.Boot(t)
	release := releaseURL(t)
	certificate, key := selfSigned(t, release.Host)
	m.Write(t, "/etc/ssl/certs/ca-certificates.crt", certificate)
	m.Write(t, "/etc/ssl/release.pem", certificate+key)
	bash(t, ".", `cp -r "$1" "$3/release"; cp "$2/install.sh" "$3/unsigned.sh"`, signed, unsigned, m.Path("/srv"))
	m.Run(t, "echo '127.0.0.1 "+release.Host+"' >> /etc/hosts")
	m.Run(t, "rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /etc/apt/apt.conf.d/* /etc/nginx/sites-enabled/*")
	m.Write(t, "/etc/nginx/sites-enabled/release", releaseSite)
	m.Run(t, "systemctl start nginx; cp -r /srv/release forged")

	wantFailure(t, m, "sh /srv/unsigned.sh "+release.String(), "is not signed")
	wantFailure(t, m, "cd forged; echo >> *.deb; sh install.sh .", "does not match its checksum")
	wantFailure(t, m, "cd forged; sha256sum *.deb > SHA256SUMS; sh install.sh .", "signature of SHA256SUMS is invalid")
	wantFailure(t, m, "cd forged; rm SHA256SUMS.sig; sh install.sh .", "can't get")
	wantFailure(t, m, "cd forged; echo >> THIRD_PARTY_LICENSES; cp /srv/release/SHA256SUMS .; PREFIX=/opt sh /srv/unsigned.sh .",
		"THIRD_PARTY_LICENSES does not match its checksum")
	m.Run(t, "test ! -e /opt/bin/oncegate; test ! -e /opt/share/doc/oncegate")
	m.Run(t, "test ! -e /usr/bin/oncegate; PREFIX=/opt sh /srv/unsigned.sh /srv/release; /opt/bin/oncegate --version")
	m.Run(t, "for file in LICENSE THIRD_PARTY_LICENSES; do cmp /srv/release/$file /opt/share/doc/oncegate/$file; done")

	installed := func(t *testing.T, _ int) {
		wantTexts(t, m.Run(t, "oncegate --version"), "oncegate 1.1.0")
	}
	checkAndPurge := func(t *testing.T, n int) {
		installed(t, n)
		m.Run(t, "dpkg --purge oncegate")
	}
	m.Run(t, "cp -r /srv/release dist; cp /srv/unsigned.sh dist/install.sh")
	t.Run("an old systemd is refused", func(t *testing.T) { installOnOldSystemd(t, m) })
	followSection(t, m, installGuide, "Install the package", checkAndPurge)
	followSection(t, m, installGuide, "Install with the script", checkAndPurge)
	followSection(t, m, installGuide, "Install with apt", installed)
	followSection(t, m, installGuide, "Uninstall", func(t *testing.T, _ int) {
		wantFailure(t, m, "find /etc /usr/bin /usr/share/keyrings | grep oncegate")
	})
}

// installOnOldSystemd runs dist/install.sh while systemctl reports other versions of systemd. It
// leaves nothing installed.
func installOnOldSystemd(t *testing.T, m *vps.Machine) {
	withSystemd := func(version string) string {
		return `printf '#!/bin/sh\necho ` + version + `\n' | install -D /dev/fd/0 fake/systemctl
export PATH=/root/fake:$PATH
`
	}
	for _, version := range []string{"245.4-4ubuntu3", "247.3-7+deb11u6"} {
		wantFailure(t, m, withSystemd(version)+"sh dist/install.sh dist", "needs systemd 249", "has "+version, "PREFIX=/usr/local")
		m.Run(t, "test ! -e /usr/bin/oncegate; test ! -e /etc/oncegate")
	}
	// Follow the refusal's advice.
	m.Run(t, withSystemd("245.4-4ubuntu3")+`PREFIX=/usr/local sh dist/install.sh dist
/usr/local/bin/oncegate --version
rm -r /usr/local/bin/oncegate /usr/local/share/doc/oncegate`)

	// Run only the script for the accepted versions, because a whole installation is slow.
	m.Run(t, "dpkg-deb --control dist/oncegate_*.deb control")
	for _, version := range []string{"249", "249.11-0ubuntu3.12", "252", ""} {
		m.Run(t, withSystemd(version)+"control/preinst install")
	}
}
