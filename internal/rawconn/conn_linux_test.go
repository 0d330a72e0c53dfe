//go:build !race

package rawconn

import (
	"syscall"
	"testing"
)

func TestNoLookAtWhatIsSilent(t *testing.T) {
	near, _ := pair(t)
	raw, err := Wrap(near).(syscall.Conn).SyscallConn()
	if err == nil {
		err = raw.Read(func(uintptr) bool { t.Error("the driver makes its call"); return true })
	}
	if err != nil {
		t.Error(err)
	}
}
