# Functions that download and start Docker.

work=/run/test

# unpack_debian FOLDER PACKAGE... unpacks packages of Debian's testing suite, with their dependencies,
# into FOLDER/root. It installs nothing on the machine.
unpack_debian() {
	local dir=$1 mirror
	shift
	rm -rf "$dir"
	mkdir -p "$dir"/apt/{lists/partial,cache/archives/partial,parts}
	mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Created-By: Packages' | grep -v security | sed -n 1p)
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror forky main" >"$dir/apt/sources.list"
	# An empty status file makes apt download every dependency, including libc.
	: >"$dir/apt/status"
	local apt=(apt-get -qq
		-o "Dir::Etc::sourcelist=$dir/apt/sources.list" -o "Dir::Etc::sourceparts=$dir/apt/parts"
		-o "Dir::State::lists=$dir/apt/lists" -o "Dir::State::status=$dir/apt/status" -o "Dir::Cache=$dir/apt/cache")
	"${apt[@]}" update
	"${apt[@]}" install --yes --download-only --no-install-recommends "$@"
	for package in "$dir"/apt/cache/archives/*.deb; do
		dpkg --extract "$package" "$dir/root"
	done
	rm -r "$dir/apt"
}

# download_docker does not use Debian 12's Docker, which is too old for Compose.
download_docker() {
	local dir=$packages/debian
	[[ ! -e $dir/complete ]] || return 0
	unpack_debian "$dir" docker.io docker-cli containerd crun patchelf
	mkdir "$dir/bin"

	local libraries=("$dir"/root/usr/lib/*-linux-gnu) loader program
	loader=$(find "$libraries" -name 'ld-linux-*' -print -quit)
	local patchelf=("$loader" --library-path "$libraries" "$dir/root/usr/bin/patchelf")
	for program in docker dockerd docker-proxy containerd containerd-shim-runc-v2 crun; do
		cp "$(find "$dir/root/usr" -type f -executable -name "$program" -print -quit)" "$dir/bin"
		"${patchelf[@]}" --print-interpreter "$dir/bin/$program" &>/dev/null || continue # the program is static
		"${patchelf[@]}" --set-interpreter "$loader" "$dir/bin/$program"
		"${patchelf[@]}" --force-rpath --set-rpath "$libraries" "$dir/bin/$program"
	done
	touch "$dir/complete"
}

download_compose_and_traefik() {
	[[ -x $packages/conda/bin/caddy ]] ||
		micromamba create --quiet --yes --prefix "$packages/conda" --channel conda-forge docker-compose traefik 'caddy>=2.11.2'
}

# isolate keeps Docker from changing the machine. It must run in private namespaces, whose end
# removes every container, image and firewall rule.
isolate() {
	for folder in /run /dev/shm /var/lib; do
		mount -t tmpfs tmpfs "$folder"
	done
	for folder in /etc /opt; do
		mkdir -p "$work$folder"/{upper,work}
		mount -t overlay -o "lowerdir=$folder,upperdir=$work$folder/upper,workdir=$work$folder/work" overlay "$folder"
	done
	mount -t sysfs -o ro sysfs /sys
	mount -t cgroup2 -o ro cgroup2 /sys/fs/cgroup
	mount --bind -o ro /proc/sys/kernel /proc/sys/kernel
	rm -f /etc/resolv.conf
	echo 'nameserver 127.0.0.1' >/etc/resolv.conf
	echo '127.0.0.1 localhost' >/etc/hosts
	ip link set lo up
}

start_engine() {
	export PATH=$work/bin:$packages/debian/bin:$PATH:/usr/sbin TMPDIR=$work/tmp TESTENV_DATA=$work/tmp
	export DOCKER_HOST=unix:///run/docker.sock DOCKER_CONFIG=$work
	unset DOCKER_CONTEXT
	isolate
	mkdir -p "$work"/{bin,cli-plugins} /var/lib/docker/volumes
	install -d -m 1777 "$work/tmp"
	mount --bind "$SCRATCH/volumes" /var/lib/docker/volumes
	mount --make-shared /var/lib # or Docker hides the volumes under a mount of its own
	ln -s "$packages/conda/bin/docker-compose" "$work/cli-plugins"
	echo '{}' | tee "$work/daemon.json" >"$DOCKER_CONFIG/config.json"

	# The cgroups are read-only, so containers run without limits.
	install /dev/stdin "$work/bin/runc" <<-'END'
		#!/bin/sh
		exec crun --cgroup-manager=disabled "$@"
	END
	dockerd --config-file "$work/daemon.json" --host "$DOCKER_HOST" --storage-driver overlay2 \
		--exec-opt native.cgroupdriver=cgroupfs --default-cgroupns-mode host --default-ulimit nofile=4096:4096 \
		--ip6tables=false --default-address-pool base=172.20.0.0/16,size=24 &>"$work/docker.log" &
	until docker version &>/dev/null; do
		kill -0 $! || { cat "$work/docker.log"; return 1; }
		sleep 0.2
	done
	docker version --format 'Docker {{.Server.Version}}'
}
