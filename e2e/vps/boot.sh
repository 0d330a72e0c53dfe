#!/bin/bash
# Runs as PID 1 in new namespaces and then executes systemd. The root file system is an
# in-memory overlay on the host's, so all changes disappear on exit. $1 is an empty
# directory, and $2 is a name for the machine's control group.
set -euo pipefail

mount --make-rprivate /

# Move into a new control group, and run this script again with that group as the root.
# Otherwise all machines would share system.slice, and stopping a service on one machine
# would disturb the service of the same name on the others.
if [[ $# == 2 ]]; then
	mount -t cgroup2 cgroup2 "$1"
	mkdir "$1/$2"
	echo $$ >"$1/$2/cgroup.procs"
	umount "$1"
	exec unshare --cgroup bash "$0" "$1"
fi

mount -t tmpfs tmpfs "$1"
mkdir "$1/changes" "$1/work" "$1/root"
root=$1/root
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/changes,workdir=$1/work" "$root"
# Let tests list the machine's own files without searching all of the host's.
mkdir -p "$root/mnt/changes"
mount --bind -o ro "$1/changes" "$root/mnt/changes"

mount -t proc proc "$root/proc"
mount -t sysfs -o ro sysfs "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mount -t tmpfs -o mode=1777 tmpfs "$root/tmp"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
for device in null zero full random urandom tty; do
	touch "$root/dev/$device"
	mount --bind "/dev/$device" "$root/dev/$device"
done
mkdir "$root/dev/pts" "$root/dev/shm"
mount -t devpts -o newinstance,ptmxmode=0666,mode=620 devpts "$root/dev/pts"
mount -t tmpfs -o mode=1777 tmpfs "$root/dev/shm"
ln -s pts/ptmx "$root/dev/ptmx"
ln -s /proc/self/fd "$root/dev/fd"

ip link set lo up
echo shop >"$root/etc/hostname"
tr -d - </proc/sys/kernel/random/uuid >"$root/etc/machine-id"
rm -f "$root/usr/sbin/policy-rc.d"

# Disable timers and the host's services, so that only the test starts services.
units=$root/etc/systemd/system
rm -rf "$units"/*.wants
ln -sf /dev/null "$units/timers.target"
ln -sf /dev/null "$units/systemd-firstboot.service"
ln -sf /dev/null "$units/systemd-timesyncd.service"
printf '[Unit]\nRequires=basic.target\nAfter=basic.target\nAllowIsolate=yes\n' >"$units/server.target"

# Detach the host's root file system.
mkdir "$root/mnt/old"
cd "$root"
pivot_root . mnt/old
umount -l /mnt/old
rmdir /mnt/old
# systemd needs shared mount propagation for its services, but does not enable it in a
# container.
mount --make-rshared /
exec env -i container=other PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 \
	/lib/systemd/systemd --unit=server.target --log-target=console --show-status=no
