package testenv

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// signalTree signals root and its descendants, and returns their IDs. Signalling the process
// group is not enough, because PostgreSQL puts each child in its own group. The scan repeats
// until it finds no new processes.
func signalTree(root int, s syscall.Signal) []int {
	reached := make(map[int]bool)
	var order []int
	for {
		found := false
		for _, pid := range descendants(root) {
			if reached[pid] || syscall.Kill(pid, s) != nil {
				continue
			}
			reached[pid], found = true, true
			order = append(order, pid)
		}
		if !found {
			return order
		}
	}
}

// descendants returns root and all its descendants, parents first.
func descendants(root int) []int {
	pids := []int{root}
	for i := 0; i < len(pids); i++ {
		tasks, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pids[i]))
		if err != nil {
			continue
		}
		for _, task := range tasks {
			list, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/children", pids[i], task.Name()))
			if err != nil {
				continue
			}
			for field := range strings.FieldsSeq(string(list)) {
				if pid, err := strconv.Atoi(field); err == nil {
					pids = append(pids, pid)
				}
			}
		}
	}
	return pids
}

// hasActiveThread reports whether any thread of the process is running or in an
// interruptible sleep.
func hasActiveThread(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // the pattern is valid
	return slices.ContainsFunc(threads, func(file string) bool {
		status, _ := os.ReadFile(file) // empty if the thread has exited
		return bytes.Contains(status, []byte("State:\tR")) || bytes.Contains(status, []byte("State:\tS"))
	})
}
