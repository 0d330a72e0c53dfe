package rawconn

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

func peek(fd uintptr) error {
	var b byte
	if _, _, errno := unix.RawSyscall6(unix.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(&b)), 1, unix.MSG_PEEK|unix.MSG_DONTWAIT, 0, 0); errno != 0 {
		return errno
	}
	return nil
}
