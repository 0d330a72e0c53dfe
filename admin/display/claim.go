package display

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// Verdict says what a claim's state means for the event.
func Verdict(c *admin.Claim) string {
	switch c.State {
	case admin.Absent:
		return "there is no claim: it was only observed, or its claim is past retention"
	case admin.Alias:
		return "another name of the event with digest " + c.Names
	case lock.StateRunning.String():
		return fmt.Sprintf("attempt %d is running", c.Attempt)
	case lock.StateDone.String():
		if c.Discarded {
			return "discarded: it was ended without its effect, and later deliveries don't reach the app"
		}
		return "done; every later delivery gets the stored answer"
	case lock.StateAccepted.String():
		return "stored in the inbox, and not done; its sender has had its 2xx"
	case lock.StateDead.String():
		return "dead: the inbox has given up, and it is not done; its sender has had its 2xx"
	case lock.StateReleased.String():
		return "released; the next delivery is forwarded"
	case lock.StateUnknown.String():
		return fmt.Sprintf("unknown; attempt %d may have taken effect", c.Attempt)
	case lock.StateTombstone.String():
		return "forgotten; the next delivery is forwarded as if it were the first"
	}
	return "written by a newer release of oncegate in a way that this one does not know: it is held here, and left alone"
}

// Cause says how claims came to a state.
func Cause(state, why string) string {
	switch why {
	case lock.ReasonAnswered:
		return cmp.Or(map[string]string{"done": "the app took it", "released": "the app turned it down"}[state], "the app answered with an error")
	case lock.ReasonStored:
		return "it has not been tried"
	case lock.ReasonUnreadable:
		return "its request can't be decrypted, or sent as its route stands"
	case lock.ReasonOversized:
		return "the app took it, with an answer too large to keep"
	case lock.ReasonUnsent, lock.ReasonGivenUp, lock.ReasonYielded:
		return "nothing reached the app"
	case lock.ReasonBroken:
		return "the app broke off, as a killed worker does"
	case lock.ReasonTimeout:
		return "the app did not answer in time"
	case lock.ReasonLapsed:
		return "oncegate was lost during the attempt"
	case lock.ReasonShutdown:
		return "oncegate was stopped during the attempt"
	case lock.ReasonUpgraded:
		return "the app switched protocols"
	case lock.ReasonWaiting:
		return "it waits for its turn, or for the end of its delay"
	case lock.ReasonOlder:
		return "it was not sent: a newer event of its object has taken effect"
	case lock.ReasonMerged:
		return "it was not sent: a later notification stands for it, or the same message under its own key"
	case lock.ReasonWitness:
		return "the witness decided"
	case lock.ReasonOperator, lock.ReasonCut:
		return "an operator decided"
	}
	return why
}

// Advice says how to find out whether claims that wait have taken effect.
func Advice(state, why string) string {
	switch {
	case why == lock.ReasonOlder && state != lock.StateDone.String():
		return "The app has not seen it. Run it again to send it, marked as older; say that it is done to drop it."
	case state == lock.StateReleased.String():
		return "The last attempt did nothing. Once the app is well, it can run again."
	case why == lock.ReasonUnreadable:
		return "The log says which. Put the key back among encryption_keys, or the route as it was; for a queue's refused message, mend the key rule."
	case state == lock.StateDead.String():
		return "Once the app is well, it can be delivered again. Where an attempt may have taken effect, look the order up first."
	case state != lock.StateUnknown.String():
		return ""
	case why == lock.ReasonAnswered:
		return "Its answer or its log says whether it failed before its commit or after it."
	}
	return "The app may well have finished its work. Look the order up in the app before it runs again."
}

// Outlook says, in whole sentences, how a claim came to its state, what its policy makes of
// that, what happens next by itself, and until when its sender tries.
func Outlook(c *admin.Claim) (sentences []string) {
	switch {
	case c.Operator != "":
		sentences = append(sentences, fmt.Sprintf("Decided by %s: %s.", c.Operator, strings.TrimSuffix(c.OperatorReason, ".")))
	case c.Why != "" && c.AppStatus != 0:
		sentences = append(sentences, fmt.Sprintf("%s (status %d).", Capital(Cause(c.State, c.Why)), c.AppStatus))
	case c.Why != "":
		sentences = append(sentences, Capital(Cause(c.State, c.Why))+".")
	}
	if doubt := Doubt(c); doubt != "" {
		sentences = append(sentences, Capital(doubt)+".")
	}
	if next := next(c); next != "" {
		sentences = append(sentences, next)
	}
	if left := MayRunFor(c); left > 0 {
		sentences = append(sentences, "The app may be working on it for another "+Span(left)+".")
	}
	switch {
	case GivenUp(c):
		sentences = append(sentences, "Its sender gave up "+both(*c.GivesUpAt)+".")
	case c.GivesUpAt != nil:
		sentences = append(sentences, "Its sender gives up "+both(*c.GivesUpAt)+".")
	}
	return sentences
}

func next(c *admin.Claim) string {
	policy := "Its policy is " + string(c.OnUnknown) + ": "
	held := c.WaitingFor == admin.WaitsForOperator
	switch {
	case c.WaitingFor == "":
		return ""
	case c.WaitingFor == admin.WaitsForLapse:
		return "Its lease is over: it is about to become unknown."
	case c.InInbox && c.OnUnknown != "":
		return nextInInbox(c)
	case c.State == lock.StateRunning.String():
		return "The app's answer settles it; duplicates wait for that."
	case c.OnUnknown == "":
		return "No route has its scope any more: nothing happens until a person decides."
	case c.State != lock.StateUnknown.String() && held:
		return "Nothing happens until a person decides."
	case c.State != lock.StateUnknown.String():
		return "It runs when its sender comes again."
	case c.OnUnknown == config.UnknownHold:
		return policy + "every delivery is refused until a person decides."
	case c.OnUnknown == config.UnknownWitness && held:
		return policy + "the witness is asked, and has not settled it; a person has to."
	case c.OnUnknown == config.UnknownWitness:
		return policy + "the witness is asked whether the effect exists, and settles it."
	case held && GivenUp(c):
		return policy + "a delivery would run it again, but none will come; a person has to decide."
	case held:
		return policy + "its attempts are used up, and every delivery is refused until a person decides."
	}
	return policy + "the next delivery after the app has ended runs it again, as a possible second run."
}

// EarlierDoubt reports whether a claim looks more harmless than it is: its last attempt was
// answered, or did nothing, and one before that may have taken effect.
func EarlierDoubt(c *admin.Claim) bool {
	if c.State == lock.StateAccepted.String() || c.State == lock.StateDead.String() {
		return c.MayHaveEffect
	}
	if c.State == lock.StateReleased.String() {
		return slices.Contains(c.Marks, "doubt") && c.Why != lock.ReasonOperator && c.Why != lock.ReasonWitness
	}
	return c.State == lock.StateUnknown.String() && c.Why == lock.ReasonAnswered && c.Unanswered > 0
}

// Doubt says what has to be known of a claim's attempts before it runs again, beside its state.
func Doubt(c *admin.Claim) string {
	switch {
	case c.State == lock.StateDead.String():
		return deadDoubt(c.MayHaveEffect)
	case EarlierDoubt(c):
		return "an earlier attempt may have taken effect"
	}
	return ""
}

// GivenUp reports whether a claim waits, and its sender no longer sends.
func GivenUp(c *admin.Claim) bool { return c.GivesUpAt != nil && time.Until(*c.GivesUpAt) <= 0 }

// MayRunFor is how long the app may still be working on a claim; 0: it can't be.
func MayRunFor(c *admin.Claim) time.Duration {
	if c.MayRunFor == nil {
		return 0
	}
	return max(0, admin.Seconds(*c.MayRunFor))
}

// A Row is a claim in a listing. A cell of which there is nothing to say holds a dash.
type Row struct {
	Key, Order, Amount, Why, WaitsFor, SenderTries, MayRunFor, Answer, Request string
}

// RowOf returns a claim's cells.
func RowOf(c *admin.Claim) Row {
	dash := func(s string) string { return cmp.Or(s, "-") }
	row := Row{
		Key: dash(Shortened(c.Key, 60)), Order: dash(Shortened(c.Order, 40)), Amount: dash(c.Amount), Why: dash(c.Why),
		SenderTries: "-", MayRunFor: "-", Answer: "-", Request: "-",
		WaitsFor: dash(map[string]string{
			admin.WaitsForOperator: "you", admin.WaitsForApp: "the app", admin.WaitsForDelivery: "a delivery",
			admin.WaitsForWitness: "the witness", admin.WaitsForLapse: "its lapse", admin.WaitsForWorker: "the inbox",
			admin.WaitsForObject: "an earlier event",
		}[c.WaitingFor]),
	}
	if c.Discarded {
		row.Why = "discarded"
	}
	if c.InInbox {
		row.SenderTries = "had its 2xx"
	} else if GivenUp(c) {
		row.SenderTries = "gave up"
	} else if c.GivesUpAt != nil {
		row.SenderTries = Span(time.Until(*c.GivesUpAt)) + " more"
	}
	if left := MayRunFor(c); left > 0 {
		row.MayRunFor = Span(left)
	}
	if status := cmp.Or(c.AnswerStatus, c.AppStatus); status != 0 {
		row.Answer = fmt.Sprint(status)
	}
	if c.RequestKept {
		row.Request = "kept"
	}
	return row
}

// Outcome says what came of a decision about one claim.
func Outcome(o *admin.Outcome) string {
	text := "now " + o.State
	switch {
	case o.Run != nil && o.Run.Result == string(outcome.Fresh):
		text = fmt.Sprintf("now done: the app answered %d to attempt %d", o.Run.Status, o.Run.Attempt)
	case o.Run != nil:
		text = fmt.Sprintf("attempt %d ended as %s, status %d", o.Run.Attempt, o.Run.Result, o.Run.Status)
	case o.Code != "":
		return cmp.Or(o.Error, o.Code)
	case o.Verb == "erase":
		text = "its bodies are erased; it stays " + o.State
	case o.Verb == "discard":
		text = "discarded"
	case o.State == lock.StateAccepted.String():
		text = "now due in the inbox, and not done yet"
	}
	return strings.TrimSuffix(text+": "+o.Error, ": ")
}
