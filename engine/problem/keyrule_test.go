package problem

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/continuity"
)

func TestChangedKeyRuleIsNotBlamedOnStore(t *testing.T) {
	err := GateError(fmt.Errorf("%w: %w", lock.ErrUnusable, continuity.ErrKeyRuleChanged))
	if got, want := Of(err).detail, "key rule has changed"; !strings.Contains(got, want) {
		t.Errorf("detail = %q, want it to contain %q", got, want)
	}
}
