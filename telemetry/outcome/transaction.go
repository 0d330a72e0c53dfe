package outcome

import "oncegate/transaction"

// A TransactionClass is the way in which a transaction ended, for metrics and reports.
type TransactionClass string

// Values of TransactionClass.
const (
	Atomic              TransactionClass = "atomic"                // committed without a detected external effect
	CommittedWithEffect TransactionClass = "committed_with_effect" // committed after an external effect
	RolledBack          TransactionClass = "rolled_back"           // left nothing in the database
	Partial             TransactionClass = "partial"               // failed after an external effect
)

// ClassOfTransaction classifies the PHP agent's report. It returns "" if o is nil or does
// not describe the end of a transaction.
func ClassOfTransaction(o *transaction.Outcome) TransactionClass {
	switch {
	case o == nil:
	case o.Atomic():
		return Atomic
	case o.Result == transaction.Committed:
		return CommittedWithEffect
	case o.Result == transaction.RolledBack, o.Result == transaction.Absent:
		return RolledBack
	case o.Result == transaction.Partial:
		return Partial
	}
	return ""
}
