package sqllog

import "golang.org/x/sys/unix"

// yield lets the threads run that wait for this one's processor; see sched_yield(2).
func yield() { unix.RawSyscallNoError(unix.SYS_SCHED_YIELD, 0, 0, 0) }
