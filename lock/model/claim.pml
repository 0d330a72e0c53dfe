/*
 * The claim protocol of package lock, for one event. The model has a store, two
 * sidecars with a journal each, the sweep, the app, an operator, and a sender that
 * retries until it is acknowledged.
 *
 * Up to FAULTS of these faults can occur:
 *
 *   a write or its reply is lost, or the write arrives late
 *   a sidecar is killed at any point and restarts
 *   the connection to the app breaks while the app keeps working
 *   the app fails, with or without an effect
 *   an operator aborts an attempt
 *   a sidecar pauses before sending until its lease has expired
 *   the store is down for all processes, for any length of time
 *
 * Any other pause of any process is allowed and does not count as a fault.
 *
 * Time passes in ticks. Each tick decreases the record's lease and MayRunFor, the
 * holder's local view of its lease, and the app's remaining time. The clock waits for
 * an app that has reached its limit, which models that the app obeys that limit.
 *
 * The checked properties are:
 *
 *   exclusive  the app never works on two attempts at once
 *   reported   under RETRY, a run after an effect is marked as a possible second run
 *   once       under HOLD, the event never takes effect twice
 *   effective  the sender never receives a 2xx without an effect
 *   held       under HOLD, no attempt starts on an unknown or running claim
 *   journaled  under RETRY, the event does not run again while a journal has its 2xx,
 *              however long an outage lasts. The exceptions are an aborted attempt,
 *              a network fault during a write, and a paused holder.
 *   undone     an abandoned begin is never applied after its undo was flushed
 *   settles    (LTL) the event ends up done and its sender is acknowledged
 *
 * With RESENDS, the operator also sends the stored request of an unknown event that many
 * times, whether or not it has taken effect. The app may be down for each of them. "once",
 * "held" and "journaled" then apply to all other attempts.
 *
 * Define RETRY or HOLD to select the policy, and a BUG_ macro to seed a bug.
 * Unused versions and tokens are recycled to keep the state space finite.
 */

#ifndef FAULTS
#define FAULTS 2
#endif
#ifndef LEASE
#define LEASE 1
#endif
#ifndef APP
#define APP 2
#endif

/* A flusher that is not paused finishes within PROMPT ticks of the store being up.
 * The grace period is one tick longer. */
#define PROMPT 1
#ifdef BUG_NOGRACE /* an expired lease gets no grace period */
#define GRACE 0
#define STEADY 0
#elif defined(BUG_OUTAGE) /* the grace period passes during a second outage */
#define GRACE (PROMPT + 1)
#define STEADY 0
#else
#define GRACE (PROMPT + 1)
#define STEADY GRACE
#endif
#define GIVE_GRACE(r) if :: r.runs < GRACE -> r.runs = GRACE :: else fi

#ifdef BUG_LIMIT /* begin leaves out the app limit */
#define RUNS 0
#else
#define RUNS (LEASE + APP)
#endif

mtype = { none, running, done, released, unknown };
mtype = { ok2xx, failed, rejected };

typedef Rec {
	unsigned st : 4 = none;
	unsigned ver : 5;
	unsigned tok : 4;
	unsigned lease : 2;
	unsigned runs : 3;
	unsigned mayHaveRun : 1;
	unsigned decisions : 3 /* number of operators' decisions */
};

/* Side is a process's local state: its last read, its attempt and its next write. */
typedef Side {
	Rec x;
	unsigned tok : 4;
	unsigned ver : 5;
	unsigned next : 5;
	unsigned exp : 5;
	unsigned st : 4;
	unsigned runs : 3;
	unsigned mayHaveRun : 1;
	unsigned replied : 1;
#ifdef RESENDS
	unsigned resend : 1;   /* the attempt is an operator's retry */
	unsigned prevTok : 4;  /* of the record to restore, until the request is sent */
	unsigned prevRuns : 3;
#endif
	unsigned decisions : 3
};

/* Pending is a journaled write. It survives a crash of its sidecar. */
typedef Pending {
	unsigned set : 1;
	unsigned undo : 1;
	unsigned late : 1;
	unsigned st : 4;
	unsigned exp : 5;
	unsigned ver : 5;
	unsigned tok : 4;
	unsigned prevTok : 4; /* for an undo or an unsent retry, the token of the previous record */
	unsigned runs : 3;
	unsigned mayHaveRun : 1;
	unsigned decisions : 3
};

/* Late is a write that is delayed in the network. If barred is set, it must not be applied. */
typedef Late {
	unsigned set : 1;
	unsigned barred : 1;
	unsigned st : 4;
	unsigned exp : 5;
	unsigned etok : 4;
	unsigned ver : 5;
	unsigned tok : 4;
	unsigned lease : 2;
	unsigned runs : 3;
	unsigned mayHaveRun : 1;
	unsigned decisions : 3
};

#define SWEEP 4
#define OPERATOR 5

Rec R;          /* the stored record */
Side S[6];      /* two sidecars, two flushers, the sweep, the operator */
Pending D[2];      /* the journals */
Late L;
byte hl[2];     /* the holder's own lease, per sidecar */
bool unsent[2]; /* has begun, and sent nothing yet */

bool busy;      /* the app is working */
byte left;      /* ticks until its limit */
byte worker;    /* the token of the attempt that it works on */
bit caller;     /* the sidecar that sent that attempt */
mtype resp[2];   /* the response on its way to each sidecar, or 0 */

bool storeDown;      /* the store is down */
byte up = STEADY; /* ticks since the last outage, up to STEADY */
byte idle_[2];  /* ticks in which a flusher could have flushed */
bool excused;   /* an exception to the "journaled" property applies */

/* Each sidecar's next step. It may pause or be killed between steps. */
mtype = { idle, expiring, begin, first, waits, settle };
mtype pc[2] = idle;

byte effects;
bool acked;
byte faults = FAULTS; /* the remaining fault budget */

/* Without RESENDS, these constants keep the operator's retry out of the state. */
#ifdef RESENDS
byte resends = RESENDS;
#define RESEND(k) S[k].resend
#define PREV_TOK(k) S[k].prevTok
#define PREV_RUNS(k) S[k].prevRuns
#else
#define RESEND(k) false
#define PREV_TOK(k) 0
#define PREV_RUNS(k) 0
#endif

/* An attempt ends with its own token, unless it restores the previous one. */
byte finalTok;
#define FINAL_TOK(prev, own) finalTok = (prev != 0 -> prev : own)

#define hasVer(k, v) (S[k].x.ver == v || S[k].ver == v || S[k].next == v || S[k].exp == v)
#define usedVer(v) (R.ver == v || D[0].exp == v || D[0].ver == v || D[1].exp == v || D[1].ver == v || \
	(L.set && (L.exp == v || L.ver == v)) || \
	hasVer(0, v) || hasVer(1, v) || hasVer(2, v) || hasVer(3, v) || hasVer(4, v) || hasVer(5, v))
#define hasTok(k, t) (S[k].x.tok == t || S[k].tok == t || PREV_TOK(k) == t)
#define usedTok(t) (R.tok == t || D[0].tok == t || D[1].tok == t || D[0].prevTok == t || D[1].prevTok == t || (L.set && (L.tok == t || L.etok == t)) || worker == t || \
	hasTok(0, t) || hasTok(1, t) || hasTok(2, t) || hasTok(3, t) || hasTok(4, t) || hasTok(5, t))

byte fresh = 1;

/* freshVer and freshTok pick an unused version or token. */
inline freshVer(theVer) {
	do
	:: usedVer(fresh) -> fresh++
	:: else -> break
	od;
	theVer = fresh; fresh = 1
}
inline freshTok(theTok) {
	do
	:: usedTok(fresh) -> fresh++
	:: else -> break
	od;
	theTok = fresh; fresh = 1
}
#ifdef BUG_TOKEN /* a change compares only the token */
#define EXPECTED(e, t) ((e) == 0 -> R.ver == 0 : R.tok == (t))
#else
#define EXPECTED(e, t) (R.ver == (e))
#endif

inline look(me) {
	S[me].x.st = R.st; S[me].x.ver = R.ver; S[me].x.tok = R.tok; S[me].x.lease = R.lease; S[me].x.runs = R.runs;
	S[me].x.mayHaveRun = R.mayHaveRun; S[me].x.decisions = R.decisions
}

inline forget(me) {
	S[me].x.st = none; S[me].x.ver = 0; S[me].x.tok = 0; S[me].x.lease = 0; S[me].x.runs = 0;
	S[me].x.mayHaveRun = false; S[me].x.decisions = 0; S[me].next = 0; S[me].replied = false
}

inline clean(me) {
	forget(me); S[me].tok = 0; S[me].ver = 0; S[me].exp = 0; S[me].st = 0; S[me].runs = 0;
	S[me].mayHaveRun = false; S[me].decisions = 0;
#ifdef RESENDS
	S[me].resend = false; S[me].prevTok = 0; S[me].prevRuns = 0
#endif
}

/* apply is the store's compare-and-set. */
inline apply(aExp, aExpTok, aSt, aVer, aTok, aLease, aRuns, aMayHaveRun, aDecisions) {
	if
	:: R.ver != aVer && EXPECTED(aExp, aExpTok) ->
		R.st = aSt; R.ver = aVer; R.tok = aTok; R.lease = aLease; R.runs = aRuns; R.mayHaveRun = aMayHaveRun; R.decisions = aDecisions
	:: else
	fi
}

/* write sends a change over an unreliable network. If the reply arrives, S[me].x is
 * the current record. */
inline write(me, aExp, aExpTok, aSt, aVer, aTok, aLease, aRuns, aMayHaveRun, aDecisions) {
	{
		if
		:: storeDown -> S[me].replied = false
		:: !storeDown -> apply(aExp, aExpTok, aSt, aVer, aTok, aLease, aRuns, aMayHaveRun, aDecisions); look(me); S[me].replied = true
		:: !storeDown && faults > 0 -> faults--; excused = true; S[me].replied = false
		:: !storeDown && faults > 0 -> faults--; excused = true; apply(aExp, aExpTok, aSt, aVer, aTok, aLease, aRuns, aMayHaveRun, aDecisions); S[me].replied = false
		:: !storeDown && faults > 0 && !L.set -> faults--; excused = true; S[me].replied = false;
			L.set = true; L.barred = false; L.exp = aExp; L.etok = aExpTok; L.st = aSt; L.ver = aVer; L.tok = aTok;
			L.lease = aLease; L.runs = aRuns; L.mayHaveRun = aMayHaveRun; L.decisions = aDecisions
		fi
	}
}

#define PENDING_DONE(j) (D[j].set && !D[j].undo && D[j].st == done)
#define HELD(me, t) (S[me].x.tok == (t) && (S[me].x.st == running || S[me].x.st == unknown))
#define MINE(me) (S[me].x.ver == S[me].next)

/* pend puts a settle into the journal. */
inline pend(me, oSt, oRuns) {
	D[me].set = true; D[me].undo = false; D[me].late = false; D[me].st = oSt; D[me].exp = S[me].ver; D[me].ver = S[me].next;
	D[me].tok = S[me].tok; D[me].prevTok = PREV_TOK(me); D[me].runs = oRuns; D[me].mayHaveRun = S[me].mayHaveRun; D[me].decisions = S[me].decisions
}

inline flushed(me) {
	idle_[me] = 0;
	D[me].set = false; D[me].undo = false; D[me].late = false; D[me].st = 0; D[me].exp = 0; D[me].ver = 0;
	D[me].tok = 0; D[me].prevTok = 0; D[me].runs = 0; D[me].mayHaveRun = false; D[me].decisions = 0
}

/* bar marks a delayed begin as one that must no longer be applied. */
inline bar(theTok) { if :: L.set && L.st == running && L.tok == theTok -> L.barred = true :: else fi }

active proctype Network() {
end:
	do
	:: atomic { L.set && !storeDown ->
		if
		:: L.barred && R.ver != L.ver && EXPECTED(L.exp, L.etok) -> assert(false) /* undone */
		:: else
		fi;
		apply(L.exp, L.etok, L.st, L.ver, L.tok, L.lease, L.runs, L.mayHaveRun, L.decisions);
		L.set = false; L.barred = false; L.exp = 0; L.etok = 0; L.st = 0; L.ver = 0; L.tok = 0; L.lease = 0; L.runs = 0; L.mayHaveRun = false; L.decisions = 0
	}
	od
}

#define COUNT(c) if :: c > 0 -> c-- :: else fi

#define IDLES(j) \
	if \
	:: D[j].set && !storeDown && idle_[j] < PROMPT -> idle_[j]++ \
	:: D[j].set && !storeDown && idle_[j] == PROMPT -> excused = true \
	:: !D[j].set && (pc[j] == settle || resp[j] != 0) -> excused = true \
	:: else \
	fi

/* Outage takes the store down and brings it back. */
active proctype Outage() {
end:
	do
	:: atomic { !storeDown && faults > 0 -> faults--; storeDown = true; up = 0 }
	:: atomic { storeDown -> storeDown = false }
	od
}

/* STILL is true if the next tick expires the lease of a sidecar that has not sent yet. */
#define STILL (unsent[0] && hl[0] == 1 || unsent[1] && hl[1] == 1)

active proctype Clock() {
end:
	do
	:: d_step {
		!(busy && left == 1) && !(STILL && faults == 0) && (R.lease > 0 || R.runs > 0 || hl[0] > 0 || hl[1] > 0 || busy) ->
		if :: STILL -> faults-- :: else fi;
		if :: !storeDown && up < STEADY -> up++ :: else fi;
		IDLES(0); IDLES(1);
		COUNT(R.lease); COUNT(R.runs); COUNT(hl[0]); COUNT(hl[1]);
		if :: busy -> left-- :: else fi
	}
	od
}

active proctype App() {
	bool effect;
end:
	do
	:: atomic { busy ->
		if
		:: effects++; effect = true
		:: faults > 0 -> faults--; effect = false
		fi;
#if defined(HOLD) && !defined(RESENDS)
		assert(effects <= 1) /* once */
#endif
	}
	atomic {
		if
		:: S[caller].tok != worker || S[caller].st != 0 /* the connection is gone */
		:: S[caller].tok == worker && S[caller].st == 0 ->
			if
			:: effect -> resp[caller] = ok2xx
			:: effect && faults > 0 -> faults--; resp[caller] = failed
			:: !effect -> resp[caller] = failed
			:: !effect -> resp[caller] = rejected
			fi
		fi;
		busy = false; worker = 0; caller = 0; left = 0; effect = false
	}
	od
}

inline rest(me) { pc[me] = idle; hl[me] = 0; unsent[me] = false; resp[me] = 0; clean(me) }

/* acknowledge is a 2xx to the sender. */
inline acknowledge() { assert(effects > 0); acked = true } /* effective */

/* decide chooses the next step from the record that was read last. */
inline decide(me) {
	if
	:: S[me].x.st == done -> acknowledge(); rest(me)
	:: S[me].x.st == running && S[me].x.lease > 0 -> rest(me)
#ifdef BUG_BLIND /* an expired lease is treated as free */
	:: S[me].x.st == running && S[me].x.lease == 0 -> pc[me] = begin
#elif defined(BUG_NOEXPIRY) /* expired leases are never detected */
	:: S[me].x.st == running && S[me].x.lease == 0 -> rest(me)
#else
	:: S[me].x.st == running && S[me].x.lease == 0 -> pc[me] = expiring
#endif
	:: S[me].x.st == none || S[me].x.st == released -> pc[me] = begin
	:: S[me].x.st == unknown ->
#if defined(HOLD)
		rest(me)
#elif defined(BUG_NOWAIT) /* a takeover does not wait for the app */
		pc[me] = begin
#else
		if :: S[me].x.runs > 0 || up < STEADY -> rest(me) :: else -> pc[me] = begin fi
#endif
	fi
}

inline beginIt(me) {
#ifdef HOLD
	assert(RESEND(me) || S[me].x.st != unknown && S[me].x.st != running); /* held */
#endif
	freshTok(S[me].tok); freshVer(S[me].next); hl[me] = LEASE; unsent[me] = true;
	S[me].mayHaveRun = S[me].x.mayHaveRun; S[me].decisions = S[me].x.decisions + RESEND(me); S[me].exp = S[me].x.ver;
	write(me, S[me].exp, S[me].x.tok, running, S[me].next, S[me].tok, LEASE, RUNS, S[me].mayHaveRun, S[me].decisions);
	if
	:: !S[me].replied ->
#ifdef BUG_NOUNDO /* an abandoned begin is not undone */
		bar(S[me].tok);
#else
		D[me].set = true; D[me].undo = true; D[me].exp = S[me].exp; D[me].tok = S[me].tok;
		/* Restore the previous record, or write a released one if there was none. */
		if
		:: S[me].exp == 0 -> D[me].st = released; D[me].prevTok = S[me].tok
		:: else -> D[me].st = S[me].x.st; D[me].prevTok = S[me].x.tok
		fi;
		D[me].runs = PREV_RUNS(me); D[me].mayHaveRun = S[me].mayHaveRun; D[me].decisions = S[me].x.decisions;
#endif
		rest(me)
	:: S[me].replied && !MINE(me) && RESEND(me) -> rest(me) /* the operator saw another version */
	:: S[me].replied && !MINE(me) && !RESEND(me) ->
		hl[me] = 0; unsent[me] = false; S[me].tok = 0; S[me].exp = 0; S[me].mayHaveRun = false; S[me].decisions = 0; S[me].next = 0; decide(me)
	:: S[me].replied && MINE(me) ->
#ifdef RETRY
		assert(excused || RESEND(me) || !(PENDING_DONE(0) || PENDING_DONE(1))); /* journaled */
#endif
		S[me].ver = S[me].next; forget(me); S[me].exp = 0; pc[me] = first
	fi
}

/* noEffect sets the outcome of an attempt that did nothing. A retry restores the unknown claim. */
inline noEffect(me) {
#ifdef BUG_DROPHOLD /* a retry without effect releases the claim */
	S[me].st = released
#elif defined(BUG_DROPWAIT) /* a forced retry without effect ends the wait for the app */
	S[me].st = (RESEND(me) -> unknown : released)
#else
	S[me].st = (RESEND(me) -> unknown : released); S[me].runs = PREV_RUNS(me)
#endif
}

inline renewIt(me) {
	freshVer(S[me].next); hl[me] = LEASE;
	write(me, S[me].ver, S[me].tok, running, S[me].next, S[me].tok, LEASE, LEASE + APP, S[me].mayHaveRun, S[me].decisions);
	if
	:: !S[me].replied -> freshVer(S[me].next); noEffect(me); pend(me, S[me].st, S[me].runs); rest(me)
	:: S[me].replied && MINE(me) -> S[me].ver = S[me].next; forget(me)
	:: S[me].replied && !MINE(me) && HELD(me, S[me].tok) -> S[me].ver = S[me].x.ver; hl[me] = 0; forget(me)
	:: S[me].replied && !MINE(me) && !HELD(me, S[me].tok) -> rest(me) /* fenced */
	fi
}

/* ended responds to the sender once the outcome is in the store or the journal. */
inline ended(me) {
	if :: S[me].st == done -> acknowledge() :: else fi;
	rest(me)
}

inline settleIt(me) {
	FINAL_TOK(PREV_TOK(me), S[me].tok);
	write(me, S[me].ver, S[me].tok, S[me].st, S[me].next, finalTok, 0, S[me].runs, S[me].mayHaveRun, S[me].decisions);
	finalTok = 0;
	if
	:: !S[me].replied -> pend(me, S[me].st, S[me].runs); ended(me)
	:: S[me].replied && MINE(me) -> ended(me)
	:: S[me].replied && !MINE(me) && HELD(me, S[me].tok) -> S[me].ver = S[me].x.ver; forget(me); freshVer(S[me].next)
	:: S[me].replied && !MINE(me) && !HELD(me, S[me].tok) ->
		/* The attempt is fenced. A 2xx is left to the flusher, which may still save it. */
		if :: S[me].st == done -> pend(me, done, 0) :: else fi;
		ended(me)
	fi
}

/* A sender sends to either sidecar until it is acknowledged. */
proctype Sidecar(byte me) {
end:
	do
	:: atomic { faults > 0 && pc[me] != idle && !acked -> faults--; rest(me) } /* killed */
	:: atomic { pc[me] == idle && !acked && !D[me].set && !storeDown -> look(me); decide(me) } /* only without a pending write */
#ifdef RESENDS
	:: atomic { pc[me] == idle && resends > 0 && R.st == unknown && !D[me].set && !storeDown -> resends--; look(me);
		S[me].resend = true; S[me].prevTok = R.tok; S[me].prevRuns = R.runs; pc[me] = begin }
	:: atomic { pc[me] == first && S[me].resend -> /* the app is down */
		noEffect(me); unsent[me] = false; hl[me] = 0; freshVer(S[me].next); pc[me] = settle }
#endif
	:: atomic { pc[me] == expiring -> freshVer(S[me].next); GIVE_GRACE(S[me].x);
		write(me, S[me].x.ver, S[me].x.tok, unknown, S[me].next, S[me].x.tok, 0, S[me].x.runs, true, S[me].x.decisions);
		if :: S[me].replied -> S[me].next = 0; decide(me) :: else -> rest(me) fi }
	:: atomic { pc[me] == begin -> beginIt(me) }
#ifdef BUG_SENDLATE /* the request is sent without checking the lease */
	:: atomic { pc[me] == first ->
#else
	:: atomic { pc[me] == first && hl[me] == 0 -> renewIt(me) }
	/* Checking the lease and sending are one step. A forced retry may overlap the earlier attempt,
	 * so it is never sent here. */
	:: atomic { pc[me] == first && hl[me] > 0 && PREV_RUNS(me) == 0 ->
#endif
#ifdef RESENDS
		S[me].prevTok = 0;
#ifdef HOLD
		assert(effects == 0 || S[me].resend); /* once */
#endif
#endif
		assert(!busy); /* exclusive */
#ifdef RETRY
		assert(effects == 0 || S[me].mayHaveRun); /* reported */
#endif
		busy = true; left = APP; worker = S[me].tok; caller = me; unsent[me] = false; hl[me] = 0; pc[me] = waits }
	:: atomic { pc[me] == waits && resp[me] != 0 ->
		if
		:: resp[me] == ok2xx -> S[me].st = done
		:: resp[me] == failed -> S[me].st = unknown; S[me].mayHaveRun = true
		:: resp[me] == rejected -> noEffect(me)
		fi;
		resp[me] = 0; freshVer(S[me].next); pc[me] = settle }
	:: atomic { pc[me] == waits && resp[me] == 0 && faults > 0 -> /* the connection breaks */
		faults--; S[me].st = unknown; S[me].mayHaveRun = true;
		S[me].runs = (busy && worker == S[me].tok -> left : 0); freshVer(S[me].next); pc[me] = settle }
	:: atomic { pc[me] == settle -> settleIt(me) }
	od
}

inline flushIt(j) {
	S[j + 2].next = D[j].ver;
	FINAL_TOK(D[j].prevTok, D[j].tok);
	write(j + 2, D[j].exp, D[j].tok, D[j].st, D[j].ver, finalTok, 0, D[j].runs, D[j].mayHaveRun, D[j].decisions);
	finalTok = 0;
	if
	:: !S[j + 2].replied
	:: S[j + 2].replied && MINE(j + 2) -> flushed(j)
	:: S[j + 2].replied && !MINE(j + 2) && HELD(j + 2, D[j].tok) && !D[j].late -> D[j].exp = S[j + 2].x.ver; freshVer(D[j].ver)
	:: S[j + 2].replied && !MINE(j + 2) && !(HELD(j + 2, D[j].tok) && !D[j].late) ->
		if
		:: D[j].st != done -> flushed(j)
		:: D[j].st == done && S[j + 2].x.decisions != D[j].decisions -> flushed(j)
		:: D[j].st == done && S[j + 2].x.decisions == D[j].decisions && (S[j + 2].x.st == unknown || S[j + 2].x.st == released) ->
			D[j].exp = S[j + 2].x.ver; freshVer(D[j].ver); D[j].late = true; D[j].mayHaveRun = S[j + 2].x.mayHaveRun
		:: D[j].st == done && S[j + 2].x.decisions == D[j].decisions && S[j + 2].x.st == running /* wait for that attempt */
		:: D[j].st == done && S[j + 2].x.decisions == D[j].decisions && (S[j + 2].x.st == done || S[j + 2].x.st == none) -> flushed(j)
		fi
	fi;
	clean(j + 2)
}

/* Flusher sends a journal's pending write. The journal survives a crash, so for the
 * flusher a crash is the same as a pause. */
proctype Flusher(byte j) {
#define p (j + 2)
end:
	do
	:: atomic { D[j].set && D[j].undo && S[p].next == 0 && !storeDown -> look(p); freshVer(S[p].next) }
	:: atomic { D[j].set && D[j].undo && S[p].next != 0 ->
		if
		:: (S[p].x.st == none && D[j].exp == 0) || HELD(p, D[j].tok) ->
			write(p, S[p].x.ver, S[p].x.tok, D[j].st, S[p].next, D[j].prevTok, 0, D[j].runs, D[j].mayHaveRun, D[j].decisions)
		:: !((S[p].x.st == none && D[j].exp == 0) || HELD(p, D[j].tok)) && S[p].x.ver == D[j].exp && S[p].x.ver != 0 ->
			write(p, S[p].x.ver, S[p].x.tok, S[p].x.st, S[p].next, S[p].x.tok, S[p].x.lease, S[p].x.runs, S[p].x.mayHaveRun, S[p].x.decisions)
		:: else -> S[p].replied = true; S[p].next = S[p].x.ver /* the begin can no longer be applied */
		fi;
		if
		:: S[p].replied && MINE(p) -> bar(D[j].tok); flushed(j)
		:: else
		fi;
		clean(p) }
	:: atomic { D[j].set && !D[j].undo -> flushIt(j) }
	od
#undef p
}

/* Sweep marks a claim with an expired lease as unknown, without a delivery. */
active proctype Sweep() {
end:
	do
#ifndef BUG_NOEXPIRY
	:: atomic { R.st == running && R.lease == 0 && S[SWEEP].next == 0 && !storeDown -> look(SWEEP); freshVer(S[SWEEP].next) }
#endif
	:: atomic { S[SWEEP].next != 0 -> GIVE_GRACE(S[SWEEP].x);
		write(SWEEP, S[SWEEP].x.ver, S[SWEEP].x.tok, unknown, S[SWEEP].next, S[SWEEP].x.tok, 0, S[SWEEP].x.runs, true, S[SWEEP].x.decisions);
		clean(SWEEP) }
	od
}

/* Under any policy, an operator may abort a running attempt. That fences the holder but
 * does not decide the outcome. Under HOLD, the operator also resolves an unknown claim
 * correctly once the app can no longer be working. */
active proctype Operator() {
	byte v, t;
end:
	do
	:: atomic { faults > 0 && R.st == running && !storeDown -> faults--; excused = true;
		freshVer(v); freshTok(t); R.st = unknown; R.ver = v; R.tok = t; R.lease = 0; GIVE_GRACE(R); R.mayHaveRun = true; v = 0; t = 0 }
#ifdef HOLD
	:: atomic { R.st == unknown && R.runs == 0 && S[OPERATOR].next == 0 && !storeDown ->
		look(OPERATOR); freshVer(S[OPERATOR].next); freshTok(S[OPERATOR].tok);
		S[OPERATOR].st = (effects > 0 -> done : released) }
	:: atomic { S[OPERATOR].next != 0 ->
		write(OPERATOR, S[OPERATOR].x.ver, S[OPERATOR].x.tok, S[OPERATOR].st, S[OPERATOR].next, S[OPERATOR].tok, 0, 0,
			S[OPERATOR].x.mayHaveRun, S[OPERATOR].x.decisions + 1);
		clean(OPERATOR) }
#endif
	od
}

init {
	atomic { run Sidecar(0); run Sidecar(1); run Flusher(0); run Flusher(1) }
}

ltl settles { <> [] (acked && R.st == done) }
