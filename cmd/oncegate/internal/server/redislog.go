package server

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/redis/go-redis/v9"
)

// redisLog adapts slog to the Redis client's process-wide logger. It logs at debug level,
// because real failures are also returned as errors.
type redisLog struct{ log *slog.Logger }

// Printf implements the interface that redis.SetLogger accepts.
func (l redisLog) Printf(ctx context.Context, format string, v ...any) {
	l.log.DebugContext(ctx, "Redis client log", "message", fmt.Sprintf(format, v...))
}

// SilenceRedis discards the Redis client's log, which would otherwise mix with a command's
// output.
func SilenceRedis() { redis.SetLogger(redisLog{slog.New(slog.DiscardHandler)}) }
