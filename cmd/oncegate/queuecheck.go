package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"oncegate/config"
	"oncegate/queue/consume"
)

// checkQueues may ask each broker what a consumer asks it before it receives.
func checkQueues(ctx context.Context, c *config.Config, askBrokers bool) (warnings []string, unfit error) {
	if !askBrokers {
		return nil, nil
	}
	for _, q := range c.Queues {
		ctx, cancel := context.WithTimeout(ctx, consume.BrokerTimeout)
		found, err := brokers()[q.Provider].Check(ctx, &q.Consumer)
		cancel()
		for _, warning := range found {
			warnings = append(warnings, "queue "+q.Name+": "+warning)
		}
		if err != nil {
			unfit = errors.Join(unfit, fmt.Errorf("queue %s: %w", q.Name, err))
		}
	}
	return warnings, unfit
}

func describeQueues(w io.Writer, queues []*config.Queue) {
	for _, q := range queues {
		means := "messages that agree in " + strings.Join(q.Rules.KeyNames(), ", ") + " are one event, which runs once"
		if q.KeyedByPlace {
			means = "a message runs once however often it is delivered; without a key, what is published twice runs twice"
		}
		path, _, _ := strings.Cut(q.Path, "?") // its query may hold a token
		fmt.Fprintf(w, "queue %s: from %s to POST %s, scope %s, on_unknown %s\nqueue %[1]s: %[6]s\n", q.Name, q.Provider, path, q.Scope, q.OnUnknown, means)
	}
}
