//go:build !linux

package sqllog

func yield() {}
