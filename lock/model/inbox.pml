/*
 * The inbox of package lock, with senders, the workers of two replicas and an operator.
 *
 * With ORDER there are two events in one object's queue. Without it there is one event,
 * and a replica that has no inbox and forwards the event directly. HOLD selects the hold
 * policy instead of retry. ALONE runs only one worker. LENIENT makes the queue lenient.
 *
 * Up to FAULTS of these faults can occur:
 *
 *   a process is killed between two steps, or loses a reply
 *   a duplicate arrives while the first accept is still in progress
 *   the app fails, with or without an effect, possibly on the last try
 *   a lease expires although its holder is alive
 *   an event is stored without its lenient queue, which may or may not list it
 *
 * There is no clock. The model assumes that no attempt starts while the app may still be
 * working, which claim.pml verifies. A failed head may be considered stuck at any time.
 * A version is modelled as the set of processes that have read it. A write clears the set.
 *
 * The checked properties are:
 *
 *   kept      an acknowledged event is done or in the inbox, and never released
 *   once      runs never overlap, and a run after an effect is marked as a possible
 *             second run (under HOLD, it never happens)
 *   proven    a 2xx from the app is saved, however late it arrives
 *   ordered   an event that arrived after another was acknowledged starts only when
 *             that one is done, or is marked as out of order (under LENIENT: is done or
 *             has failed, unless either event skipped the queue)
 *   caused    no event is marked as out of order unless a head was stuck
 *   finished  in every final state, each acknowledged event is done, dead or held
 *
 * Define a BUG_ macro to seed a bug.
 */

#define NOBODY 9

mtype = { absent, tombstone, released, accepted, running, unknown, dead, done };

/* The events' records. */
mtype st[2] = absent;
bit ack[2], mayHaveRun[2], failed[2];
bit due[2];              /* 0 while the event waits behind another */
byte holder[2] = NOBODY; /* the token */
byte readers[2];         /* one bit for each process that knows the current version */

/* The queue's record. */
byte head = NOBODY, next = NOBODY, overtaken = NOBODY, queueReaders;

/* What really happened, independent of the store. */
bit responded[2], busy[2], effect[2];
bit follows; /* event 1 arrived after event 0 was acknowledged */
bit stuck, progress;
#ifdef LENIENT
bit hasFailed;  /* event 0 has failed at some time */
bit skipped[2]; /* the event was stored without its queue */
#endif
byte faults = FAULTS;

/* These variables give the assertions readable names in Spin's output. */
hidden byte kept, once, proven, ordered, caused, finished;

#define me         (1 << _pid)
#define read(e)    readers[e] = readers[e] | me
#define forget(e)  readers[e] = readers[e] & ~me
#define current(e) (readers[e] & me)
#define fault     faults > 0 -> faults--

inline check(e) {
	kept = !responded[e] || st[e] == done || ack[e] && st[e] != released;
	assert(kept)
}

/* Each write goes through Record.Normalize. */
inline write(e, state) {
	st[e] = state; readers[e] = 0; progress = 1;
	if
	:: st[e] == done -> ack[e] = 0; due[e] = 0; failed[e] = 0; mayHaveRun[e] = 0; holder[e] = NOBODY
#ifndef BUG_RELEASE
	:: st[e] == released && ack[e] -> st[e] = accepted
#endif
	:: st[e] == unknown -> mayHaveRun[e] = 1; failed[e] = ack[e]
	:: else
	fi;
#ifdef LENIENT
	hasFailed = hasFailed || failed[0];
#endif
	check(e)
}

inline respond(e) { responded[e] = 1; check(e) }

/* enqueue retries until it succeeds, so it is modelled as one step. */
inline enqueue(e) {
	if
	:: head == NOBODY -> head = e; queueReaders = 0
	:: head != NOBODY && head != e && next != e -> next = e; queueReaders = 0
	:: else ->
#ifndef BUG_RELIST
		queueReaders = 0;
#endif
		skip
	fi;
	first = head == e
}

/* Gate.Accept, until the sender has its 2xx. */
proctype Sender(byte e; bit twin) {
	bit first = 1;
#ifdef LENIENT
	bit skips;
#endif
end:	atomic {
		if
		:: twin && !responded[e] && fault
		:: !twin -> follows = follows || e == 1 && responded[0]
		fi
	}
again:	atomic {
		if
		:: st[e] == done || ack[e] -> goto ok
#ifdef BUG_RUNNING
		:: st[e] == running -> goto ok
#endif
		:: st[e] != done && !ack[e] && st[e] != running -> read(e)
		fi
	}
#ifdef LENIENT
	atomic {
		if
		:: !skips -> enqueue(e); first = 1; if :: fault; skips = 1 :: skip fi
		:: !skips && fault; skips = 1
		:: skips
		fi
	}
#elif defined(ORDER) && !defined(BUG_UNLISTED)
	atomic { enqueue(e) }
#endif
	atomic {
		if
		:: fault; forget(e); first = 1; goto later
		:: !current(e) -> first = 1; goto again
		:: current(e) ->
#ifndef BUG_TOKEN
			holder[e] = NOBODY;
#endif
#ifdef LENIENT
			skipped[e] = skips;
#endif
			ack[e] = 1;
			if :: due[e] = 1 :: !first -> due[e] = 0 fi;
			first = 1;
			write(e, (st[e] == unknown -> unknown : accepted));
#ifndef BUG_UNDO
			goto ok
#endif
		fi
	}
#ifdef BUG_UNDO
	atomic { if :: st[e] == accepted && fault; ack[e] = 0; write(e, released) :: goto ok fi }
#endif
later:	if :: goto again :: goto gone fi;
ok:	atomic { respond(e) }
#ifdef BUG_UNLISTED
	atomic { enqueue(e) }
#endif
gone:	skip
}

inline begin(e) {
#ifdef HOLD
	once = !busy[e] && !effect[e];
#else
	once = !busy[e] && (!effect[e] || mayHaveRun[e]);
#endif
	assert(once);
	busy[e] = 1; holder[e] = _pid;
	write(e, running)
}

/* The app runs, and Attempt.Settle writes the holder's copy of the record. */
inline attempt(e, acknowledged) {
	atomic {
		busy[e] = 0;
		if
		:: effect[e] = 1; outcome = done
		:: fault; outcome = released
		:: fault; outcome = unknown; if :: effect[e] = 1 :: skip fi
		fi
	}
	atomic {
		if
		:: holder[e] == _pid && fault; holder[e] = NOBODY; write(e, unknown) /* killed, and swept */
		:: holder[e] == _pid ->
			ack[e] = acknowledged; failed[e] = acknowledged; holder[e] = NOBODY;
			write(e, outcome);
			if :: st[e] == accepted -> write(e, dead) :: skip fi
		:: holder[e] != _pid && outcome != done
		:: holder[e] != _pid && outcome == done && st[e] != running ->
			if
#ifdef BUG_LATE
			:: st[e] == unknown || st[e] == released -> write(e, done)
#else
			:: st[e] == unknown || st[e] == released || st[e] == accepted || st[e] == dead -> write(e, done)
#endif
			:: else
			fi;
			proven = st[e] == done;
			assert(proven)
		fi;
		outcome = 0
	}
}

/* Gate.advance. It sets h and n to the first two entries of the queue, and sets marked if
 * an overtaken event is not done. It removes one entry per write; the code may remove several. */
inline advance() {
	do
	:: atomic { queueReaders = queueReaders | me; h = head; n = next; x = overtaken }
	   atomic {
		marked = x != NOBODY && ack[x];
		if
#ifndef BUG_GAP
		:: h != NOBODY && !ack[h] -> x = h; read(x)
#endif
		:: n != NOBODY && ack[h] && !ack[n] -> x = n; read(x)
#if defined(BUG_STUCK)
#elif defined(LENIENT)
		:: h != NOBODY && (failed[h] || skipped[h]) -> x = h; lost = 1
		:: n != NOBODY && (failed[n] || skipped[n]) -> x = n; lost = 1
#else
		:: n != NOBODY && ack[h] && ack[n] && failed[h] && st[h] != running -> x = NOBODY; stuck = 1
#endif
		:: else -> x = 0; queueReaders = queueReaders & ~me; break
		fi
	   }
	   atomic { /* Gate.fenceAccept */
		if
#ifndef BUG_BAR
		:: x != NOBODY && !lost && st[x] != done && current(x) -> write(x, tombstone)
		:: x != NOBODY && !lost && st[x] != done && !current(x) -> queueReaders = queueReaders & ~me
#endif
		:: else
		fi
	   }
	   atomic {
		if
		:: queueReaders & me ->
#ifndef BUG_MARK
			overtaken = (x == NOBODY -> h : overtaken);
#endif
			head = (x == n && x != NOBODY -> h : n); next = NOBODY; queueReaders = 0; progress = 1
		:: else
		fi;
		if :: x != NOBODY && st[x] == done -> forget(x) :: else fi;
		h = 0; n = 0; x = 0; marked = 0; lost = 0
	   }
	od
}

#ifdef HOLD
#define runnable(e) (st[e] == accepted)
#else
#define runnable(e) (st[e] == accepted || st[e] == unknown && !busy[e])
#endif
#define candidate(e) (ack[e] && due[e] && runnable(e))

/* Gate.Prepare, Begin, Settle and Advance. */
proctype Worker() {
	byte e, h, n, x;
	bit marked;
	bit lost; /* x has lost its place in a lenient queue */
	mtype outcome;
end:	atomic {
		if :: candidate(0) -> e = 0 :: candidate(1) -> e = 1 fi;
		read(e)
	}
#ifdef LENIENT
	if :: skipped[e] -> n = NOBODY :: else -> advance() fi;
#elif defined(ORDER)
	advance();
#endif
	atomic {
		if
#ifdef ORDER
		:: n == e ->
			if :: current(e) -> due[e] = 0; readers[e] = 0 :: else fi;
			goto wakeFront
#endif
		:: else
		fi;
		if
#ifdef BUG_TAKE
		:: true
#else
		:: candidate(e) /* a begin continues after a conflict only if the event is still due */
#endif
		:: else -> goto idle
		fi;
#ifdef LENIENT
		ordered = e == 0 || !follows || st[0] == done || hasFailed || skipped[0] || skipped[1];
#else
		marked = marked || h != e;
		ordered = e == 0 || !follows || st[0] == done || marked;
#endif
		caused = !marked || stuck;
		assert(ordered);
		assert(caused);
		h = 0; n = 0; marked = 0;
		begin(e)
	}
	attempt(e, 1);
#ifdef LENIENT
	if :: skipped[e] -> goto idle :: else fi;
#endif
#ifdef ORDER
wakeFront:	atomic { forget(e); e = 0; h = 0; n = 0; marked = 0; if :: fault; goto end :: skip fi }
	advance();
	atomic { if :: h != NOBODY && ack[h] && !due[h] -> due[h] = 1; readers[h] = 0 :: else fi; goto idle }
#endif
idle:	atomic { forget(e); e = 0; h = 0; n = 0; marked = 0; goto end }
}

/* A replica on which the route is not an inbox. */
proctype Synchronous() {
	mtype outcome;
end:	atomic { st[0] == absent -> begin(0) }
	attempt(0, 0)
}

/* Lease expiry and the operator, who either decides correctly or never decides. */
proctype Others(byte e) {
end:	do
	:: atomic { st[e] == running && fault; write(e, unknown) }
	:: atomic { st[e] == unknown && ack[e] && effect[e] && !busy[e] -> if :: write(e, done) :: break fi }
	:: atomic {
		st[e] == dead || st[e] == unknown && ack[e] && !effect[e] && !busy[e] ->
		if :: holder[e] = NOBODY; failed[e] = 0; due[e] = 1; write(e, released) :: break fi
	   }
	od
}

#ifdef HOLD
#define isFinished(e) (!responded[e] || st[e] == done && effect[e] || st[e] == dead || st[e] == unknown)
#else
#define isFinished(e) (!responded[e] || st[e] == done && effect[e] || st[e] == dead)
#endif

init {
	atomic {
		run Worker(); run Sender(0, 0); run Sender(0, 1);
#ifndef ALONE
		run Worker();
#endif
#ifdef ORDER
		run Sender(1, 0); run Others(1);
#else
		run Synchronous();
#endif
		run Others(0)
	}
	do
	:: atomic {
		timeout && progress -> progress = 0;
#ifndef BUG_RECHECK
		due[0] = ack[0]; due[1] = ack[1] /* waiting events eventually recheck the queue */
#endif
	   }
	:: atomic { timeout && !progress -> finished = isFinished(0) && isFinished(1); assert(finished); break }
	od
}
