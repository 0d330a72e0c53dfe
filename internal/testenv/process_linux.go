package testenv

import "syscall"

// setDeathSignal makes the kernel send s to the program if the test binary dies.
func setDeathSignal(a *syscall.SysProcAttr, s syscall.Signal) { a.Pdeathsig = s }
