# Functions that build the test images from this machine's packages, without a registry.

# import_base makes an image with BusyBox, as Alpine has, and with bash, nginx, PHP and Laravel.
import_base() {
	local root=$work/base fpm=(/usr/sbin/php-fpm*) extensions
	extensions=$(php -r 'echo ini_get("extension_dir");')
	local modules=("$extensions"/{opcache,ctype,mbstring,pdo,pdo_sqlite,pdo_pgsql,posix,tokenizer}.so)
	mkdir -p "$root"/{bin,usr/bin,etc/nginx/conf.d}
	install -d -m 1777 "$root"/{tmp,var/{lib,log}/nginx}
	cp -L /bin/{busybox,bash} /usr/bin/php /usr/sbin/nginx "$root/bin"
	cp "${fpm[-1]}" "$root/bin/php-fpm"
	for applet in $(busybox --list | grep -vx busybox); do
		ln -s busybox "$root/bin/$applet"
	done
	ln -s /bin/busybox "$root/usr/bin/env"
	cp -R --parents /usr/share/php "$root"
	cp -L --parents "${modules[@]}" /usr/share/zoneinfo/UTC /etc/ssl/certs/ca-certificates.crt "$root"
	copy_libraries "$root" "${modules[@]}" "$root"/bin/{busybox,bash,php,php-fpm,nginx}
	# Debian's parameters, unlike nginx's own, remove the port from the Host header.
	grep -v HTTP_HOST /etc/nginx/fastcgi.conf >"$root/etc/nginx/fastcgi.conf"

	cp -R ../testdata/app testdata/base/. "$root"
	for folder in /etc/php/*/{cli,fpm}; do
		install -D testdata/php.ini "$root$folder/php.ini"
	done
	mkdir -p "$root"/app/{bootstrap/cache,public/docs,storage/framework/{cache,sessions,views}}
	touch "$root/app/storage/shop.db"
	DB_DATABASE=$root/app/storage/shop.db php "$root/app/artisan" migrate --force --quiet
	chown -R 33:33 "$root"/app/{bootstrap/cache,storage}
	tar -C "$root" -c . | docker import --change 'ENV PATH=/usr/local/bin:/bin' --change 'WORKDIR /app' - localhost/base
}

# install_express FOLDER downloads Express, which needs the network.
install_express() {
	install -D -t "$1" ../testdata/frameworks/express/package{,-lock}.json
	npm ci --prefix "$1" --prefer-offline --ignore-scripts --no-audit --no-fund --silent
}

# import_node makes an image with BusyBox, bash, Node.js and Express, and without PHP.
import_node() {
	local root=$work/node
	install -D -t "$root/bin" /bin/{busybox,bash} "$(command -v node)"
	install -d -m 1777 "$root/tmp"
	mkdir -p "$root"/{srv,usr/bin}
	busybox --list | grep -vx busybox | xargs -I {} ln -s busybox "$root/bin/{}"
	ln -s /bin/busybox "$root/usr/bin/env"
	copy_libraries "$root" "$root"/bin/{busybox,bash,node}
	# Debian's Node.js loads some of its own modules from this folder.
	[[ ! -d /usr/share/nodejs ]] || cp -R --parents /usr/share/nodejs "$root"
	cp -R "$SCRATCH/express/node_modules" "$root"
	tar -C "$root" -c . | docker import --change 'ENV PATH=/bin' --change 'WORKDIR /srv' - localhost/node
}

# import_proxies makes an image with Traefik and Caddy.
import_proxies() {
	local root=$work/proxies
	install -D -t "$root/bin" "$packages"/conda/bin/{traefik,caddy}
	# Both programs need the loader, although ldd calls them static.
	copy_libraries "$root" /bin/bash
	tar -C "$root" -c . | docker import --change 'ENV PATH=/bin HOME=/' - localhost/proxies
}

# build_earlier_version FOLDER copies and compiles the commit from which the tests upgrade.
build_earlier_version() {
	mkdir "$1"
	git -C "$repository" archive "${UPGRADE_FROM:-535925f2079586a0e9fbce680a7dce0adb162ec6}" | tar -C "$1" -x
	(cd "$1" && VERSION=earlier scripts/build oncegate)
}

# build_oncegate TAG FOLDER [BINARY] builds the real Dockerfile in FOLDER with this machine's Go and
# its caches. It uses buildah, because Docker cannot mount those for a build.
build_oncegate() {
	local script=()
	if [[ -n ${3:-} ]]; then
		echo 'mkdir /out; cp /binary "$1"' >"$work/build"
		script=(--volume "$3:/binary:ro" --volume "$work/build:/src/scripts/build:ro")
	fi
	buildah --log-level error build --quiet --tag "docker.io/library/$1" "${script[@]}" \
		--build-arg "BUILDPLATFORM=linux/$(go env GOARCH)" --from localhost/golang --build-arg GOPROXY=off \
		--volume "$(go env GOROOT):/usr/local/go:ro" --volume "$(go env GOMODCACHE):/root/go/pkg/mod" \
		--volume "$(go env GOCACHE):/root/.cache/go-build" "$2"
	buildah push --quiet "$1" "docker-archive:$work/image.tar:$1"
	docker load --quiet <"$work/image.tar"
	rm "$work/image.tar"
}

# import_golang gives buildah an image that replaces Go's.
import_golang() {
	local container
	container=$(buildah from scratch)
	buildah add --quiet "$container" "$work/base" /
	buildah config --env PATH=/usr/local/go/bin:/bin --env GOTOOLCHAIN=local "$container"
	buildah commit --quiet --rm "$container" localhost/golang
}

build_images() {
	export BUILDAH_ISOLATION=chroot BUILDAH_FORMAT=docker STORAGE_DRIVER=overlay DOCKER_BUILDKIT=0
	import_base
	import_node
	import_proxies
	import_golang
	build_oncegate oncegate:0.1.0 "$repository" "$binary"
	build_oncegate oncegate:earlier "$SCRATCH/earlier" "$SCRATCH/earlier/oncegate"
	docker build --quiet --tag localhost/nginx testdata/nginx
	docker tag localhost/node busybox
}
