package display

import "oncegate/admin"

// Later returns a clause that tells what happens to an event's later deliveries.
func Later(l admin.LaterDelivery) string {
	switch l {
	case admin.LaterRuns:
		return "the next delivery runs the event"
	case admin.LaterWaits:
		return "later deliveries wait until the attempt has ended"
	case admin.LaterReplayed:
		return "later deliveries receive the stored response, and do not reach the app"
	case admin.LaterRejected:
		return "later deliveries are rejected"
	case admin.LaterPassesThrough:
		return "later deliveries reach the app, because the route does not stop duplicates"
	case admin.LaterInInbox:
		return "later deliveries are acknowledged, and do not run the event"
	}
	return "no further delivery is expected"
}
