#!/bin/bash
# Runs a command like a container: as USER, in a read-only ROOT with the given bind mounts.
# Call it in a new mount namespace.
#
# Usage: contain.sh ROOT USER FROM=TO[=ro]... -- COMMAND...
set -euo pipefail

root=$1 user=$2
shift 2
mount --make-rprivate /
mount --bind "$root" "$root"
while [[ $1 != -- ]]; do
	IFS== read -r from to how <<<"$1="
	mount --bind "$from" "$root$to"
	[[ $how != ro* ]] || mount -o remount,bind,ro "$root$to"
	shift
done
shift
mount -o remount,bind,ro "$root"
exec chroot --userspec="$user" --groups= "$root" "$@"
