#!/bin/sh
# Installs a release of oncegate: on Debian and Ubuntu the package, elsewhere, or where
# PREFIX is set, the binary into $PREFIX/bin (default /usr/local).
#
#   sh install.sh BASE [KEY]
#
# BASE is the URL or the folder that holds the release's files. Nothing is installed
# unless it fits SHA256SUMS, and that is signed by the key in this script, or by the one
# in the file KEY. A script without a key installs from a folder only.
set -eu

key='@KEY@'

fail() {
	echo "install.sh: $*; nothing was installed" >&2
	exit 1
}

fetch() {
	case $base in
	*://*) curl -fsSL -o "$work/$1" "$base/$1" ;;
	*) cp "$base/$1" "$work/$1" ;;
	esac || fail "can't get $base/$1"
}

check_signature() {
	if [ -n "$1" ]; then
		cp "$1" "$work/key.gpg"
	elif [ -n "$key" ]; then
		echo "$key" | base64 -d >"$work/key.gpg"
	elif [ -d "$base" ]; then
		echo "this release is not signed: only its checksums are checked"
		return
	else
		fail "this release is not signed, so it is not taken from the network: copy its folder here"
	fi
	command -v gpgv >/dev/null || fail "gpgv, a part of GnuPG, is needed to check the signature"
	fetch SHA256SUMS.sig
	gpgv --keyring "$work/key.gpg" "$work/SHA256SUMS.sig" "$work/SHA256SUMS" || fail "the signature of SHA256SUMS does not hold"
}

# fetch_checked PATTERN gets the file that SHA256SUMS lists under such a name, and sets $file.
fetch_checked() {
	listed=$(grep -E -m 1 "^[0-9a-f]{64}  $1\$" "$work/SHA256SUMS") || fail "the release has nothing for $(uname -sm)"
	file=${listed##* }
	fetch "$file"
	sum=$(cd "$work" && if command -v sha256sum >/dev/null; then sha256sum "$file"; else shasum -a 256 "$file"; fi)
	[ "$sum" = "$listed" ] || fail "$file does not have its checksum"
}

# In a function, so that half a script does nothing.
main() {
	[ $# -ge 1 ] || fail "say where the release is: sh install.sh URL, or a folder"
	base=${1%/}
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	arch=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
	fetch SHA256SUMS
	check_signature "${2:-}"
	if [ -z "${PREFIX:-}" ] && [ -e /etc/debian_version ]; then
		fetch_checked "oncegate_[^/ ]+_$arch.deb"
		dpkg -i "$work/$file"
		echo "Next, which changes nothing yet: oncegate init --laravel /path/to/your/app"
		echo "Or --wordpress, or --php. For other apps: /usr/share/doc/oncegate/docs/guides/other-apps.md"
	else
		fetch_checked "oncegate-$(uname -s | tr '[:upper:]' '[:lower:]')-$arch"
		bin=${PREFIX:-/usr/local}/bin
		mkdir -p "$bin"
		install -m 755 "$work/$file" "$bin/oncegate"
		echo "Next: $bin/oncegate demo --once"
	fi
}

main "$@"
