// Package notify sends notifications about changes in health.
package notify

import (
	"context"
	"errors"
)

// Test sends a test message about the named site to the channel at rawURL.
func Test(ctx context.Context, rawURL, site string) error { return errors.ErrUnsupported }
