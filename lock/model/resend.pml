/*
 * An operator's retry that sends a stored request, under on_unknown: hold. Two replicas handle
 * deliveries, and OPERATORS of them also handle retries. An operator may choose any event, even one
 * that has taken effect. claim.pml shows that attempts do not overlap, so a run is one step here.
 *
 * Define one of these scenarios:
 *   BATCH      A request contains either event, or both. The operator chooses any of its events.
 *   SECONDARY  The two events are IDs with the same secondary key, which can expire at any time.
 *              An event can store the request of the other ID.
 *
 * Any number of these faults can occur:
 *   a replica is killed at any point
 *   a begin gets no reply, whether or not it was applied
 *   a lease expires, for example while the outcome waits in the journal
 *   the app is down, refuses the request, or fails with or without an effect
 *
 * The model checks these properties:
 *   attended  An event that has taken effect runs again only if an operator has chosen it, and
 *             has seen its last effect.
 *   known     A retry never runs an event for which no delivery has arrived.
 *
 * Each BUG_ macro seeds a bug that resend_test.go expects Spin to find.
 */

#ifndef OPERATORS
#define OPERATORS 1
#endif
#define EVENTS 2
#define NOBODY 2 /* as a holder, or as the event of the secondary key */

mtype = { none, running, waiting, released, unknown, done };
mtype = { idle, identifying, beginning, begun, settling };
mtype = { yielded, unsent, refused, failed, succeeded };

typedef Claim {
	mtype state = none;
	unsigned holder : 2 = NOBODY
};

/* Part is what a replica knows about one event of its request. */
typedef Part {
	bool wanted;   /* the request contains the event */
	bool chosen;   /* the operator has reopened it */
	bool current;  /* its claim still has the version that the operator saw */
	bool informed; /* it has had no effect since the operator saw it */
	bool acquired;
	mtype previous = none;
	unsigned previousHolder : 2 = NOBODY
};

Claim claim[EVENTS];
Part parts[2 * EVENTS];
byte secondary = NOBODY;
bool delivered[EVENTS], tookEffect[EVENTS];

#define part(r, e) parts[(r) * EVENTS + (e)]
#define mine(e) part(me, e)
#define holds(e) (claim[e].holder == me)
#define mayChoose(e) (me < OPERATORS && (claim[e].state == released || claim[e].state == unknown || claim[e].state == done))
#define mustNotRelease(e) (mine(e).previous == unknown || mine(e).previous == done)

#ifdef BUG_STALE /* a retry applies to any version */
#define reopened(e) (mine(e).chosen && mayChoose(e))
#else
#define reopened(e) (mine(e).chosen && mine(e).current)
#endif
#define isFree(e) (!mine(e).chosen && (claim[e].state == none || claim[e].state == released))
#define mayBegin(e) (reopened(e) || isFree(e))

/* write gives a claim a new version. A claim that is not attempted has no holder. */
inline write(event, newState, newHolder) {
	claim[event].state = newState;
	claim[event].holder = (newState == released || newState == done -> NOBODY : newHolder);
	part(0, event).current = false;
	part(1, event).current = false
}

/* restore writes back the claim that the attempt has replaced. */
inline restore(event, newHolder) {
	if
	:: mine(event).previous == none -> write(event, released, NOBODY)
	:: else -> write(event, mine(event).previous, newHolder)
	fi
}

/* choose is the operator's check of one event, which writes nothing. */
inline choose(event) {
	mine(event).chosen = true;
#ifdef BUG_TWOWRITES /* the decision is saved before the attempt begins */
	write(event, released, NOBODY);
#endif
	mine(event).current = true;
	mine(event).informed = true
}

#ifdef BATCH
inline receive() {
	if
	:: mine(0).wanted = true
	:: mine(1).wanted = true
	:: mine(0).wanted = true; mine(1).wanted = true
	fi;
	if
	:: mine(0).wanted && mayChoose(0) -> choose(0)
	:: true
	fi;
	if
	:: mine(1).wanted && mayChoose(1) -> choose(1)
	:: true
	fi;
	delivered[0] = true; delivered[1] = true;
	step = beginning
}
#else
/* receive leaves the request's ID in e. */
inline receive() {
	select (e : 0 .. 1);
	if
	:: mayChoose(e) ->
		choose(e);
#ifdef BUG_STOREDID /* a retry uses the ID in the stored request */
		select (e : 0 .. 1)
#endif
	:: true
	fi;
	step = identifying
}

/* identify stores the secondary key unless it exists, and follows it. */
inline identify() {
	if :: secondary == NOBODY -> secondary = e :: else fi;
	mine(secondary).wanted = true;
	delivered[secondary] = delivered[secondary] || !(mine(0).chosen || mine(1).chosen);
	e = 0
}

active proctype Retention() {
end:
	do
	:: atomic { secondary != NOBODY -> secondary = NOBODY }
	od
}
#endif

/* drop clears what the replica knows about an event. Its token no longer belongs to anybody. */
inline drop(event) {
	if :: holds(event) -> claim[event].holder = NOBODY :: else fi;
	if :: part(1 - me, event).previousHolder == me -> part(1 - me, event).previousHolder = NOBODY :: else fi;
	mine(event).wanted = false; mine(event).chosen = false; mine(event).current = false; mine(event).informed = false;
	mine(event).acquired = false; mine(event).previous = none; mine(event).previousHolder = NOBODY
}

/* finish starts to save the outcome. It clears what is no longer needed, to keep the search small. */
inline finish(how) {
	for (e : 0 .. EVENTS - 1) {
		mine(e).wanted = false; mine(e).chosen = false; mine(e).current = false; mine(e).informed = false;
		if
		:: how == succeeded || how == failed -> mine(e).previous = none; mine(e).previousHolder = NOBODY
		:: else
		fi
	}
	outcome = how; e = 0; step = settling
}

inline begin() {
	if
	:: !mine(e).wanted || claim[e].state == done && !reopened(e) -> drop(e); e++
	:: mine(e).wanted && mayBegin(e) ->
		mine(e).wanted = false; mine(e).chosen = false; mine(e).acquired = true;
		mine(e).previous = claim[e].state;
		mine(e).previousHolder = claim[e].holder;
		write(e, running, me);
		if
		:: e++
		:: finish(yielded) /* the reply is lost, so the begin is undone */
		fi
	:: mine(e).wanted && (claim[e].state != done || reopened(e)) -> finish(yielded) /* blocked, or the write is lost */
	fi
}

/* pause records that nothing has been sent, before a wait for an object lock. */
inline pause(event) {
	if
#ifdef BUG_PAUSE /* a crash during that wait releases any claim */
	:: mine(event).acquired && holds(event) -> write(event, waiting, me)
#else
	:: mine(event).acquired && holds(event) && !mustNotRelease(event) -> write(event, waiting, me)
#endif
	:: else
	fi
}

#define fenced (mine(0).acquired && !holds(0) || mine(1).acquired && !holds(1))

inline runApp(withEffect) {
	for (e : 0 .. EVENTS - 1) {
		if
		:: mine(e).acquired ->
			write(e, running, me); /* the renewal before the first byte */
			attended = !tookEffect[e] || mine(e).informed;
			known = delivered[e];
			assert(attended);
			assert(known);
			if
			:: withEffect -> tookEffect[e] = true; part(0, e).informed = false; part(1, e).informed = false
			:: else
			fi
		:: else
		fi
	}
}

inline settle() {
	if
	:: outcome == succeeded -> write(e, done, NOBODY)
	:: outcome == failed -> write(e, unknown, me)
#ifdef BUG_YIELD /* a blocked batch releases the claims that it gives back */
	:: outcome == yielded -> write(e, released, NOBODY)
#else
	:: outcome == yielded -> restore(e, mine(e).previousHolder)
#endif
#ifdef BUG_UNSENT /* a retry that sends nothing drops the hold */
	:: outcome == unsent -> write(e, released, NOBODY)
#else
	:: outcome == unsent -> restore(e, mine(e).previousHolder)
#endif
#ifdef BUG_REFUSED /* a retry that the app refuses drops the hold */
	:: outcome == refused -> write(e, released, NOBODY)
#else
	:: outcome == refused -> restore(e, me)
#endif
	fi
}

bool attended = true, known = true;

proctype Replica(byte me) {
	mtype step = idle, outcome;
	byte e;
end:
	do
	:: atomic { step == idle -> receive() }
#ifdef SECONDARY
	:: atomic { step == identifying -> identify(); step = beginning }
#endif
	:: atomic { step == beginning && e < EVENTS -> begin() }
	:: atomic { step == beginning && e == EVENTS && (mine(0).acquired || mine(1).acquired) -> e = 0; step = begun }
	:: atomic { step == begun -> pause(0); pause(1) }
	:: atomic { step == begun -> finish(unsent) }
	:: atomic { step == begun && !fenced ->
		if
		:: runApp(true); finish(succeeded)
		:: runApp(true); finish(failed)
		:: runApp(false); finish(failed)
		:: runApp(false); finish(refused)
		fi }
	:: atomic { step == settling && e < EVENTS ->
		if :: mine(e).acquired && holds(e) -> settle() :: else fi;
		drop(e); e++ }
	:: atomic { step != idle -> drop(0); drop(1); e = 0; outcome = 0; step = idle } /* finished, or killed */
	od
}

/* Sweep records expired leases. The holder keeps its token. */
proctype Sweep(byte e) {
end:
	do
	:: atomic { claim[e].state == running -> write(e, unknown, claim[e].holder) }
	:: atomic { claim[e].state == waiting -> write(e, released, NOBODY) }
	od
}

init {
	atomic { run Replica(0); run Replica(1); run Sweep(0); run Sweep(1) }
}
