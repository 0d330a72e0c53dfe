package redisstore

import (
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/redis/go-redis/v9"

	"oncegate/lock"
)

// Redis error codes, which are the first word of an error reply.
const (
	codeNoScript  = "NOSCRIPT"  // the server has not cached the script
	codeReadOnly  = "READONLY"  // the server is a replica
	codeCrossSlot = "CROSSSLOT" // the script's keys are in different slots
)

// wrapError classifies err as lock.ErrUnusable if the server is reachable but misconfigured.
// Everything else, including a server that is loading or out of memory, is
// lock.ErrUnavailable.
func wrapError(op string, err error) error {
	if errors.Is(err, lock.ErrUnusable) || errors.Is(err, lock.ErrUnavailable) {
		return fmt.Errorf("redis: %s: %w", op, err)
	}
	kind := lock.ErrUnavailable
	for _, code := range []string{
		codeReadOnly, "NOPERM", // no permission for a command or key
		"MISCONF",    // the server cannot write to its disk
		"WRONGTYPE",  // the key belongs to another program
		"MASTERDOWN", // the server is a replica that has lost its primary
	} {
		if redis.HasErrorPrefix(err, code) {
			kind = lock.ErrUnusable
		}
	}
	return fmt.Errorf("redis: %s: %w: %w", op, kind, err)
}

// isConnectionLost reports whether the connection broke or its server became read-only. A
// retry on a new connection may then succeed.
func isConnectionLost(err error) bool {
	if redis.HasErrorPrefix(err, codeReadOnly) {
		return true
	}
	_, network := errors.AsType[net.Error](err)
	return network || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}
