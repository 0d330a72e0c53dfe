# Functions that start and stop a one-node cluster.
#
# The whole cluster runs in the namespaces of an unprivileged user. The host's root user is
# not mapped, so the kubelet cannot change the host's sysctls, cgroups or firewall.

node_user=300000
api_port=${CLUSTER_PORT:-27443}

# Installing these packages would start services, so they are only unpacked.
unpack_debian_packages() {
	[[ -d $packages/debian ]] && return
	mkdir -p "$packages" "$work/debs"
	(cd "$work/debs" && apt-get download -qq containerd runc containernetworking-plugins busybox-static \
		iptables libip4tc2 libip6tc2 libxtables12)
	for package in "$work"/debs/*.deb; do
		dpkg --extract "$package" "$work/debian"
	done
	mv "$work/debian" "$packages"
}

install_kubernetes() {
	[[ -x $packages/conda/bin/traefik ]] && return
	micromamba create --quiet --yes --prefix "$packages/conda" --channel conda-forge \
		kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd kubernetes-helm traefik=3.7.1
}

# host_state prints the settings that a privileged node would change.
host_state() {
	sysctl --all --pattern '^(vm\.(overcommit|panic)|kernel\.(panic|keys)|net\.bridge|net\.ipv.\.conf\.all|net\..*conntrack_(max|tcp))'
	find /sys/fs/cgroup -maxdepth 2 \( -name 'kube*' -o -name 'k8s*' \)
	LD_LIBRARY_PATH=$(echo "$packages"/debian/usr/lib/*-linux-gnu) \
		"$packages/debian/usr/sbin/xtables-legacy-multi" iptables-save | sed -n '/^-/p'
}

# kubeconfig PORT TOKEN prints an administrator's kubeconfig.
kubeconfig() {
	cat <<-END
		apiVersion: v1
		kind: Config
		current-context: oncegate-test
		contexts: [{name: oncegate-test, context: {cluster: test, user: admin}}]
		users: [{name: admin, user: {token: "$2"}}]
		clusters: [{name: test, cluster: {server: "https://127.0.0.1:$1", certificate-authority-data: $(base64 -w0 "$work/node/etc/tls.crt")}}]
	END
}

create_node_files() {
	local root=$work/node token
	mkdir -p "$root"/{host,proc,sys,dev,run,tmp,var/{lib,log},images}
	cp -R node/. "$packages"/debian/{bin,usr} "$root"
	cp -L "$packages"/conda/bin/{etcd,traefik,kubelet,kube-{apiserver,controller-manager,scheduler,proxy}} \
		/bin/{mount,umount,socat} "$root/usr/bin"
	cp "$work"/images/*.tar "$root/images"
	copy_libraries "$root" "$root"/usr/bin/* "$root"/usr/sbin/{runc,xtables-legacy-multi} "$root/usr/lib/cni/bridge" /bin/awk
	ln -s /run "$root/var/run"
	for name in ip{,6}tables{,-save,-restore}; do
		ln -s xtables-legacy-multi "$root/usr/sbin/$name"
	done

	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=test \
		-addext subjectAltName=IP:127.0.0.1 -keyout "$root/etc/tls.key" -out "$root/etc/tls.crt" 2>/dev/null
	openssl rand -hex 16 >"$root/etc/machine-id"
	token=$(openssl rand -hex 16)
	(
		umask 077
		echo "$token,admin,1,system:masters" >"$root/etc/tokens"
		kubeconfig 6443 "$token" >"$root/etc/kubeconfig"
		kubeconfig "$api_port" "$token" >"$work/kubeconfig"
	)
	chown -hR "$node_user:$node_user" "$root"
}

start_node() {
	install_kubernetes
	create_node_files
	host_state >"$work/host-state"

	env -i -C "$work" PATH=/usr/bin:/usr/sbin:/bin:/sbin setpriv --reuid "$node_user" --regid "$node_user" --clear-groups \
		unshare --user sh -c 'until grep -q . /proc/self/uid_map; do sleep 0.2; done
			exec unshare --net --mount --pid --uts --ipc --fork --kill-child node/init' >"$packages/node.log" 2>&1 &
	node_pid=$!
	while [[ /proc/$node_pid/ns/user -ef /proc/self/ns/user ]]; do
		sleep 0.2
	done
	echo "0 $node_user 65536" >"/proc/$node_pid/gid_map"
	echo "0 $node_user 65536" >"/proc/$node_pid/uid_map"
	socat "TCP-LISTEN:$api_port,bind=127.0.0.1,fork,reuseaddr,backlog=99" "UNIX:$work/node/api.sock" 2>/dev/null &
	relay_pid=$!

	export KUBECONFIG=$work/kubeconfig KUBECACHEDIR=$work/cache
	echo "starting the cluster; its log is $packages/node.log"
	timeout 10m sh -c "until kubectl get node/localhost serviceaccount/default >/dev/null 2>&1; do kill -0 $node_pid || exit; sleep 3; done"
	kubectl wait --for=condition=Ready --timeout=5m node/localhost
	CLUSTER_NODE_PID=$(pgrep --parent "$node_pid")
	export CLUSTER_NODE_PID
}

# start_traefik installs the Gateway API, and runs the ingress controller beside the kubelet.
start_traefik() {
	local module
	module=$("${GO:-go}" mod download -json sigs.k8s.io/gateway-api@v1.5.1 | sed -nE 's/.*"Dir": "(.*)",/\1/p')
	kubectl apply --server-side -f "$module/config/crd/standard" >/dev/null
	kubectl wait --for=condition=Established --timeout=5m crd --all >/dev/null
	kubectl apply -f gateway.yaml
	env -i PATH=/usr/bin KUBECONFIG=/etc/kubeconfig nsenter --target "$CLUSTER_NODE_PID" --all \
		traefik --configFile /etc/traefik.yaml >"$packages/traefik.log" 2>&1 &
	kubectl wait --for=condition=Programmed --timeout=5m gateway/public
}

# stop_node fails if the cluster changed the host.
stop_node() {
	[[ -n ${node_pid:-} ]] || return 0
	# Killing the first process of the PID namespace ends all the others. unshare waits for that.
	kill -KILL $(pgrep --parent "$node_pid" || echo "$node_pid") ${relay_pid:-}
	wait 2>/dev/null
	host_state | diff "$work/host-state" - && echo "the host's sysctls, cgroups and firewall are unchanged"
}
