# A function for the suites that build images from this machine's programs.

# copy_libraries ROOT FILE... copies the shared libraries that the files need into ROOT.
copy_libraries() {
	local root=$1 libraries
	shift
	# ldd fails for static programs, which need no libraries.
	mapfile -t libraries < <(ldd "$@" 2>/dev/null | sed -nE 's|.*\s(/\S+) \(0x.*|\1|p' | sort -u)
	((${#libraries[@]})) || return 0
	# Without its cache, the loader misses the libraries outside its default folders, such as a newer GCC's.
	cp -L --parents -t "$root" "${libraries[@]}" /etc/ld.so.cache
}
