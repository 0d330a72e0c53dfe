package engine

import (
	"bytes"
	"regexp"

	"oncegate/engine/problem"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// A crash is a failure that PHP or WordPress reports only in the body of a 2xx.
type crash uint8

const (
	noCrash crash = iota
	// crashedAtStart means that the app failed before it could start the handler.
	crashedAtStart
	// crashedAnywhere means that the handler may have done any part of its work.
	crashedAnywhere
)

// These explain why a 2xx failed. They must not quote the body, because they are logged.
var crashDetails = map[crash]string{
	crashedAtStart:  "WordPress could not connect to its database",
	crashedAnywhere: outcome.CrashDetail,
}

// findCrash looks for a crash in the beginning of a 2xx's body, which may be compressed with gzip.
// request is the delivery's body. A message does not count if the request could contain it, because
// some handlers print what they receive.
func findCrash(start, request []byte) crash {
	response, _ := (&Response{Body: start}).text(maxCheckedBody)

	// admin-ajax.php returns 200 with this message. Its markup is the same in every language.
	message := bytes.TrimLeft(response, "\ufeff \t\r\n")
	if contains(message, "<code>wp-config.php</code>") && !contains(request, "wp-config") {
		switch {
		case bytes.HasPrefix(message, []byte("<h1>")):
			return crashedAtStart
		case bytes.HasPrefix(message, []byte("<p><code>")):
			return crashedAnywhere // with WP_DEBUG, a handler's own connection fails in this way too
		}
	}
	for _, kind := range []string{"Fatal", "Parse"} {
		if message, found := phpError(response, kind); found && !atShutdown(message) && !errorNames[kind].Match(request) {
			return crashedAnywhere
		}
	}
	return noCrash
}

// errorNames match the name of each kind of PHP error in a request. A form, JSON or XML may have
// escaped the space.
var errorNames = map[string]*regexp.Regexp{
	"Fatal": regexp.MustCompile(`Fatal` + anySpace + `error`),
	"Parse": regexp.MustCompile(`Parse` + anySpace + `error`),
}

const anySpace = `( |\+|%(25)*2[0Bb]|\\+u0020|&#32;|&#x20;)`

// phpError returns the text from the first message that display_errors has printed for a kind of
// error, with or without html_errors.
func phpError(body []byte, kind string) (message []byte, found bool) {
	if _, message, found = bytes.Cut(body, []byte("<br />\n<b>"+kind+" error</b>:  ")); found {
		return message, true
	}
	_, message, found = bytes.Cut(body, []byte("\n"+kind+" error: "))
	return message, found && contains(message, " on line ")
}

// calledByPHP matches the end of a stack trace that starts in a shutdown function or a destructor.
// An exception handler does not match, because it has an argument.
var calledByPHP = regexp.MustCompile(`\n#\d+ \[internal function\]: [^\n]*\(\)\n#\d+ $`)

// atShutdown reports whether message is about an exception that was thrown after the script had ended.
func atShutdown(message []byte) bool {
	trace, _, found := bytes.Cut(message, []byte("{main}"))
	return found && bytes.HasPrefix(message, []byte("Uncaught ")) && calledByPHP.Match(trace)
}

func contains(b []byte, text string) bool { return bytes.Contains(b, []byte(text)) }

// ShowsCrash reports whether the beginning of a 2xx's body shows that PHP or WordPress has crashed.
// start may be compressed with gzip. request is the delivery's body.
func ShowsCrash(start, request []byte) bool { return findCrash(start, request) != noCrash }

// checkCrash keeps a 2xx from completing the event if its body shows a crash. It leaves the
// decision to the agent, or to the bodies in the route's success setting, if there are any.
func (j *job) checkCrash(rep *reply) {
	r := j.Route
	if r.ChecksBody() || j.ticket != nil || j.isHandshake || !rep.succeeded() || rep.redirected {
		return
	}
	if r.Queue != nil {
		return // a broker would deliver the message again
	}
	if !r.UsesKeys() {
		return // a resend runs anyway, and a held event would block the later ones in an inbox
	}
	inMemory := max(len(rep.Body), smallResponse) // reading further would exceed the reserved memory
	rep.crash = findCrash(rep.peek(min(inMemory, maxCheckedBody)), j.Delivery.Body)
	switch rep.crash {
	case crashedAtStart:
		rep.successStatus = false
		rep.declined = true
	case crashedAnywhere:
		// The sender still receives the 2xx. Its retries could repeat work that the app alone does once.
		rep.successStatus = false
		rep.unknownStatus = r.UnknownStatuses.Has(problem.StatusServerError)
	}
}

// stopRetries keeps the inbox from retrying after a crash, for the same reason.
func (j *job) stopRetries(o *lock.Outcome, rep *reply) {
	if rep.crash == crashedAnywhere && j.fromInbox {
		o.Hold = true
		o.GiveUp = true // if the route counts a 500 as a plain failure, Hold has no effect
	}
}
