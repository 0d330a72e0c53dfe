package cli

import (
	"strings"
	"testing"

	"oncegate/cmd/oncegate/internal/sender"
)

func TestExpectOnceNeedsEveryDuplicateStopped(t *testing.T) {
	// An asterisk marks a response with Idempotent-Replayed.
	for results, want := range map[string]bool{
		"fresh replay*": true, "waited* fresh": true, "replay* replay*": true, "accepted accepted*": true,
		"fresh fresh replay*": false, "accepted accepted": false, "fresh accepted": false,
		"fresh observed": false, "fresh unclaimed": false, "replay* -": false,
	} {
		var responses []sender.Response
		for text := range strings.FieldsSeq(results) {
			result, replayed := strings.CutSuffix(text, "*")
			responses = append(responses, sender.Response{Status: 200, Result: result, Replayed: replayed})
		}
		if err := checkRanOnce(responses); (err == nil) != want {
			t.Errorf("%s: got the error %v, want success to be %v", results, err, want)
		}
	}
}
