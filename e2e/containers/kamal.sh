# Functions that download Kamal and Rails, and start a server to which Kamal can deploy.

download_kamal() {
	local dir=$packages/kamal
	if [[ ! -e $dir/complete ]]; then
		unpack_debian "$dir" base-files base-passwd bash coreutils dash findutils grep hostname mawk sed \
			docker-buildx docker-cli docker-registry git openssh-client openssh-server ruby-kamal \
			puma ruby-actionpack ruby-activerecord ruby-railties ruby-sqlite3
		touch "$dir/complete"
	fi
	CGO_ENABLED=0 go build -C "$repository/scripts/tools" -modfile=kamal.mod -o "$dir/bin/" tool
}

# import_kamal makes the images of the server, of Ruby with Rails and Thruster, and of kamal-proxy.
import_kamal() {
	local dir=$packages/kamal path='ENV PATH=/usr/local/bin:/usr/bin:/usr/sbin'
	local unused=(--exclude={./usr/share/{doc,locale,man,ri},'./usr/*/perl*'})
	tar -C "$dir/root" -c "${unused[@]}" . | docker import --change "$path" - localhost/server
	tar -C "$dir/root" -c "${unused[@]}" --exclude={'*docker*',git,git-core,systemd} . \
		-C "$dir" --transform 's|^bin/|usr/local/bin/|' bin/thrust | docker import --change "$path" - localhost/ruby

	local proxy=$work/kamal-proxy
	install -D -t "$proxy/bin" "$dir/bin/kamal-proxy"
	install -d -o 1001 "$proxy"/{tmp,home/kamal-proxy{,/.config{,/kamal-proxy}}}
	tar -C "$proxy" -c . | docker import --change 'ENV PATH=/bin HOME=/home/kamal-proxy' --change 'USER 1001' \
		--change 'LABEL org.opencontainers.image.title=kamal-proxy' - 127.0.0.1:5000/kamal-proxy:v0.11.0
}

# start_kamal starts one container that is the developer's computer, the registry and the server.
# It puts the command kamal on the path.
start_kamal() {
	import_kamal
	# Kamal mounts folders from the server's home, so Docker must find them under the same path.
	mkdir "$work/home"
	docker run --detach --name server --network host --env "HOME=$work/home" --volume "$work:$work" \
		--volume /run/docker.sock:/run/docker.sock localhost/server bash -ec "$(<testdata/kamal-server)"
	install /dev/stdin "$work/bin/kamal" <<-'END'
		#!/bin/sh
		[ -t 0 ] && [ -t 1 ] && terminal=--tty
		exec docker exec --interactive $terminal --workdir "$PWD" server kamal "$@"
	END
	until (: >/dev/tcp/127.0.0.1/5000) 2>/dev/null; do
		docker exec server true || { docker logs server; return 1; }
		sleep 0.2
	done
	docker push --quiet 127.0.0.1:5000/kamal-proxy:v0.11.0
}
