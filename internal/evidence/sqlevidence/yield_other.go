//go:build !linux

package sqlevidence

func yield() {}
