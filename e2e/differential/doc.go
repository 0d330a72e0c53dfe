// Package differential checks that the PHP agent does not change what an app does.
//
// The handlers are in testdata/overlay/handlers. Each one runs alone and under the agent, from the
// same starting state. The test compares the rows, mail, calls, jobs, cache entries, files and
// response. Under "agent: track" it also compares the order of every query and Laravel event. On a
// calm day, any difference that is not in allowedDifferences fails the test.
//
// A handler also lists its likely failures, and declares how it must end after each:
//
//	handler('writes and then mails', function () {
//	    savePayment();
//	    mailReceipt();
//	})->when(MAIL_DOWN, HELD);
//
// A failure strikes the first attempt and is repaired before the retry. Choose the ending from the
// rules in docs/reference/agent.md, before you see what the agent does. Package agent tests kills.
//
// By default, every handler runs as a webhook on PostgreSQL, and a sample runs on the other
// databases, through the inbox, from a broker and as a queued job. The -whole flag runs every
// combination, and also runs the handlers under PHP's tracing JIT. To run one handler:
//
//	go test -C e2e ./differential -whole -run TestHandlers/SQLite/webhook/track/only_mails
package differential
