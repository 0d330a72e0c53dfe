//go:build !linux

package testenv

import "syscall"

// setDeathSignal does nothing, because macOS cannot signal a program when its parent dies.
func setDeathSignal(*syscall.SysProcAttr, syscall.Signal) {}
