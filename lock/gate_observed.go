package lock

// maxObserved limits the number of events that RecordObserved is saving at one time.
const maxObserved = 4096

// RecordObserved marks the request's events as done after the app has processed them without
// a claim. Later duplicates receive response. The request itself is not stored.
//
// RecordObserved never waits. The events are not recorded if the store fails or falls
// behind, or if an attempt is running.
func (g *Gate) RecordObserved(req *Request, response *Response) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := int64(len(req.Items))
	if g.isClosing() || g.observed.Load() >= maxObserved {
		return
	}
	g.observed.Add(n)
	g.wg.Go(func() {
		defer g.observed.Add(-n)
		_ = g.saveObserved(req, response) // roundTrip reports store errors
	})
}

func (g *Gate) saveObserved(req *Request, response *Response) (err error) {
	ctx := g.deadline()
	if req.Alias.Text != "" {
		if req, err = g.resolveAlias(req); err != nil {
			return err
		}
	}
	current := make([]Record, len(req.Items)) // assumed absent until the store reports a record
	for range maxRounds {
		var batch []Change
		var of []int
		for i := range current {
			if next, ok := observedRecord(&current[i], &req.Items[i], req); ok {
				response.Put(&next)
				batch, of = append(batch, Change{Expect: current[i].Version, Next: next, Seen: true}), append(of, i)
			}
		}
		if len(batch) == 0 {
			break
		}
		results, err := g.apply(ctx, batch)
		if err != nil {
			return err
		}
		for i, at := range of {
			current[at] = results[i].Current
		}
	}
	return nil
}

// observedRecord returns the done record that replaces r, which may be absent. It returns
// false if r must stay as it is.
func observedRecord(r *Record, item *Item, req *Request) (next Record, ok bool) {
	switch {
	case r.Newer(), r.Role != RoleEvent, r.State == StateDone, r.State == StateRunning:
		return next, false
	case r.Request != nil && req.Policy.RejectMismatch && req.itemDiffers(item, r):
		return next, false // the stored request is a different event, which has not run
	}
	return Record{
		Key: item.Key, Text: item.Text, State: StateDone, Reason: ReasonObserved,
		Mark:    r.Mark & (markDecisions | MarkUncertain | MarkInbox),
		Attempt: r.Attempt + 1, NoResponses: r.NoResponses, Deliveries: r.Deliveries + 1,
		Token: NewToken(), Version: NewVersion(), Retain: req.Policy.Retention,
		Payload: req.payload(item), Tags: req.Tags, Generation: r.Generation,
	}, true
}
