# Functions that build the test images from this machine's packages, without a registry.

# build_image NAME TAG builds the Dockerfile on standard input into $work/images/NAME.tar.
build_image() {
	local context=$work/images/$1 image=registry.example/$1:$2
	local buildah=(unshare --mount buildah --root "$work/buildah" --runroot "$work/buildah-run" --storage-driver vfs)
	cat >"$context/Dockerfile"
	"${buildah[@]}" build --quiet --isolation chroot --log-level error --format docker --tag "$image" "$context"
	"${buildah[@]}" push --quiet "$image" "docker-archive:$context.tar:$image"
}

# This uses the last stage of the real Dockerfile. The earlier stages need a registry.
build_oncegate_image() {
	local context=$work/images/oncegate
	mkdir -p "$context"/{files/out/state/oncegate,libraries}
	(cd "$repository" && scripts/copy-php "$context/files/out/php")
	cp "$work/bin/oncegate" "$context/files/out"
	install -D -m 644 -t "$context/files/out/doc" "$repository"/{LICENSE,THIRD_PARTY_LICENSES}
	cp --parents /etc/ssl/certs/ca-certificates.crt "$context/files"
	copy_libraries "$context/libraries" "$work/bin/oncegate"
	{
		sed -nE '/^FROM scratch$/,$ { s|--from=\w+ (--chown=\S+ )?/|\1files/|; p }' "$repository/Dockerfile"
		echo 'COPY libraries /'
	} | build_image oncegate 0.1.0
}

# One image contains Laravel, PHP, PHP-FPM, nginx, PostgreSQL and the load generator.
build_shop_image() {
	local root=$work/images/shop/root fpm=(/usr/sbin/php-fpm*) postgres=(/usr/lib/postgresql/*) extensions
	extensions=$(php -r 'echo ini_get("extension_dir");')
	local files=("$extensions"/{opcache,ctype,mbstring,pdo,pdo_pgsql,posix,tokenizer}.so
		"${postgres[-1]}"/{bin/{initdb,pg_ctl,postgres,psql},lib/{dict_snowball,plpgsql}.so})
	mkdir -p "$root"/{bin,tmp,app/{bootstrap/cache,storage,public/folder,vendor},etc/nginx/conf.d}
	chmod 1777 "$root"/{tmp,app/{bootstrap/cache,storage}}
	cp -R ../testdata/app "$root"
	cp -R shop/. "$root"
	echo "<?php require_once 'Illuminate/autoload.php';" >"$root/app/vendor/autoload.php"
	cp "$repository/deploy/k8s/examples/laravel/before/default.conf" "$root/etc/nginx/conf.d"
	cp "$packages/debian/bin/busybox" /usr/sbin/nginx /usr/bin/php "$work/bin/load" "$root/bin"
	cp "${fpm[-1]}" "$root/bin/php-fpm"
	for applet in sh sleep cp kill; do
		ln -s busybox "$root/bin/$applet"
	done
	cp -R --parents /usr/share/{php,postgresql} "$root"
	cp -L --parents "${files[@]}" /usr/share/zoneinfo/UTC /etc/nginx/fastcgi_params "$root"
	copy_libraries "$root" "${files[@]}" "$root"/bin/*
	build_image shop 42 <<-END
		FROM scratch
		COPY root /
		ENV PATH=/bin:${postgres[-1]}/bin PHPRC=/etc
		STOPSIGNAL SIGQUIT
		CMD ["php-fpm", "--nodaemonize", "-c", "/etc/php.ini", "--fpm-config", "/etc/php-fpm.conf"]
	END
}

build_pause_image() {
	mkdir -p "$work/images/pause"
	cp "$packages/debian/bin/busybox" "$work/images/pause"
	build_image pause 1 <<-END
		FROM scratch
		COPY busybox /
		USER 65535
		ENTRYPOINT ["/busybox", "sleep", "365d"]
	END
}

build_images() {
	build_oncegate_image
	build_shop_image
	build_pause_image
}
