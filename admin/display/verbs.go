package display

import (
	"cmp"
	"slices"
	"strings"

	"oncegate/admin"
)

// A Verb is a decision as it is offered.
type Verb struct {
	Name, Label, Effect string
}

// Verbs returns those that are offered, as answers to "did it take effect?" first.
func Verbs(inInbox bool) []Verb {
	release := Verb{"release", "Cut the attempt", "It becomes unknown. The app is not stopped."}
	if inInbox {
		return []Verb{
			{"done", "It took effect", "It leaves the inbox, and never reaches the app again."},
			{"reopen", "It did not: deliver it again", "The inbox delivers it at its pace, with all of its tries."},
			{"due", "Try it now", "It does not wait for its time. A pause and earlier events of its object still hold it."},
			{"discard", "It needs no effect: discard it", "Its only copy goes for good, and the app never gets it."},
			release,
		}
	}
	return []Verb{
		{"done", "It took effect", "Later deliveries get 200 and never reach the app."},
		{"rerun", "It did not: run it now", "The kept request goes to the app."},
		{"reopen", "It did not: wait for the sender", "The next delivery goes to the app."},
		release,
		{"erase", "Erase its bodies", "Request and answers go for good, so it can't be rerun. The claim stays as it is."},
		{"forget", "Forget it", "Key, tags, answer and evidence go for good. A later delivery runs as a new event."},
	}
}

// Open says which decisions fit a claim.
func Open(c *admin.Claim) string {
	verbs := slices.Clone(c.Allowed)
	for _, verb := range c.AllowedNow {
		verbs = append(verbs, verb+" --now")
	}
	return "Open decisions: " + cmp.Or(strings.Join(verbs, ", "), "none") + "."
}

// Command returns the command line that shows a claim, or says a verb of it. Its reason is
// empty, so that pasting it decides nothing yet.
func Command(c *admin.Claim, verb string) string {
	line := "oncegate claims " + verb + " --scope=" + quoted(c.Scope)
	if verb != "show" {
		line += " --reason ''"
	}
	if strings.HasPrefix(c.Key, "-") {
		line += " --"
	}
	return line + " " + quoted(c.Key)
}
