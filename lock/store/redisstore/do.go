package redisstore

import (
	"cmp"
	"context"
	"crypto/sha1"
	_ "embed"
	"encoding/hex"
	"errors"
	"slices"

	"github.com/redis/go-redis/v9"
)

//go:embed apply.lua
var applyText string

//go:embed read.lua
var readText string

//go:embed due.lua
var dueText string

// A script is Lua source code and its SHA-1 hash, for EVALSHA.
type script struct{ text, sum string }

func newScript(text string) script {
	sum := sha1.Sum([]byte(text))
	return script{text, hex.EncodeToString(sum[:])}
}

// A scriptCall is one invocation of a script.
type scriptCall struct {
	keys, args []any
	// onReply receives the server's time in Unix microseconds, and the rest of the script's
	// reply. It may be called again after a retry.
	onReply func(now int64, reply []string) error
}

// command returns the call as an EVAL or EVALSHA command.
func (c *scriptCall) command(name, script string) []any {
	return slices.Concat([]any{name, script, len(c.keys)}, c.keys, c.args)
}

// parseReply splits a script's reply into the server's time and the strings that follow it.
func parseReply(value any) (now int64, reply []string, ok bool) {
	items, _ := value.([]any)
	if len(items) == 0 {
		return 0, nil, false
	}
	for _, item := range items[1:] {
		text, ok := item.(string)
		if !ok {
			return 0, nil, false
		}
		reply = append(reply, text)
	}
	now, ok = items[0].(int64)
	return now, reply, ok
}

// write sends the script calls in one pipeline, and retries once if the connection is lost.
// op names the operation in errors.
func (s *Store) write(ctx context.Context, op string, of script, calls []scriptCall) error {
	return s.call(ctx, op, func(client redis.UniversalClient) error {
		r, err := s.requiredReplication(ctx, client)
		if err != nil {
			return err
		}
		return s.pipe(ctx, client, of, calls, r)
	})
}

// read is like write, but does not use the connections that are reserved for writes.
func (s *Store) read(ctx context.Context, op string, of script, calls []scriptCall) error {
	return s.reading(ctx, op, func(client redis.UniversalClient) error { return s.pipe(ctx, client, of, calls, replication{}) })
}

// reading calls f, subject to the limit on concurrent reads.
func (s *Store) reading(ctx context.Context, op string, f func(redis.UniversalClient) error) error {
	return s.calls.Read(ctx, op, s.once(f))
}

func (s *Store) call(ctx context.Context, op string, f func(redis.UniversalClient) error) error {
	return s.calls.Write(ctx, op, s.once(f))
}

func (s *Store) once(f func(redis.UniversalClient) error) func() (bool, error) {
	return func() (bool, error) {
		err := s.withClient(f)
		return err != nil && isConnectionLost(err), err
	}
}

// pipe sends the calls with EVALSHA. If the server does not have the script, for example
// after a failover, the calls had no effect and are resent with EVAL.
func (s *Store) pipe(ctx context.Context, client redis.UniversalClient, of script, calls []scriptCall, r replication) error {
	unknown, err := s.pipeAs(ctx, client, calls, r, func(p redis.Pipeliner, c *scriptCall) *redis.Cmd {
		return p.Do(ctx, c.command("evalsha", of.sum)...)
	})
	if err != nil || len(unknown) == 0 {
		return err
	}
	_, err = s.pipeAs(ctx, client, unknown, r, func(p redis.Pipeliner, c *scriptCall) *redis.Cmd {
		return p.Do(ctx, c.command("eval", of.text)...)
	})
	return err
}

func (s *Store) pipeAs(
	ctx context.Context, client redis.UniversalClient, calls []scriptCall, r replication, queue func(redis.Pipeliner, *scriptCall) *redis.Cmd,
) (unknown []scriptCall, err error) {
	groups, err := byNode(ctx, client, calls, r)
	if err != nil {
		return nil, err
	}
	for node, group := range groups {
		more, err := s.pipeTo(ctx, node, group, r, queue)
		if err != nil {
			reloadSlots(ctx, client)
			return nil, err
		}
		unknown = append(unknown, more...)
	}
	return unknown, nil
}

// pipeTo sends one pipeline and handles the replies. It returns the calls that failed with
// NOSCRIPT.
func (s *Store) pipeTo(
	ctx context.Context, client redis.Cmdable, calls []scriptCall, r replication, queue func(redis.Pipeliner, *scriptCall) *redis.Cmd,
) (unknown []scriptCall, err error) {
	p := client.Pipeline()
	commands := make([]*redis.Cmd, len(calls))
	for i := range calls {
		commands[i] = queue(p, &calls[i])
	}
	var waitCmd *redis.Cmd
	if r.replicas > 0 {
		// WAIT covers only earlier writes on the same connection.
		waitCmd = p.Do(ctx, r.command(waitTime(ctx))...)
	}
	// Exec returns only the first error, so check each command below.
	_, whole := p.Exec(ctx)
	for i, c := range commands {
		switch err := c.Err(); {
		case redis.HasErrorPrefix(err, codeNoScript):
			unknown = append(unknown, calls[i])
			continue
		case err != nil:
			return nil, err
		}
		now, reply, ok := parseReply(c.Val())
		if !ok {
			return nil, cmp.Or(whole, errBadReply) // a failure to connect is reported only by Exec
		}
		if err := calls[i].onReply(now, reply); err != nil {
			return nil, err
		}
	}
	if waitCmd != nil && len(unknown) < len(calls) {
		if err := s.checkReplicated(waitCmd, r); err != nil {
			return nil, err
		}
	}
	if whole != nil && len(unknown) == 0 && !errors.Is(whole, redis.Nil) {
		return nil, whole
	}
	return unknown, nil
}

// eachPrimary calls f for the server, or concurrently for every primary of a cluster.
func eachPrimary(ctx context.Context, client redis.UniversalClient, f func(context.Context, *redis.Client) error) error {
	switch c := client.(type) {
	case *redis.ClusterClient:
		return c.ForEachMaster(ctx, f)
	case *redis.Client:
		return f(ctx, c)
	}
	return errBadReply
}
