package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"
)

// A ticket is the single-use value in a login link: a short session, signed for that purpose. It
// is valid only while it is listed as unused, in exactly one place. That place is the store, or the
// memory of the issuing process if the store could not be written. Losing either list therefore
// never makes a used ticket valid again.

const (
	// TicketLifetime is how long a single-use login link stays valid.
	TicketLifetime = 2 * time.Minute
	// maxTickets limits each token's unexpired tickets, so that a read-only token cannot fill the
	// store.
	maxTickets = 512
	// localPrefix starts the ID of a ticket that is listed in the issuing process.
	localPrefix = "local-"
)

var (
	// ErrTicketUsed means that a login link is invalid, expired or already used.
	ErrTicketUsed = errors.New("the link has expired or was already used")
	// ErrTicketElsewhere means that a login link was issued by another process during a store outage.
	ErrTicketElsewhere = errors.New("the link works only in the process that issued it")
)

// NewTicket returns a single-use value for a login link. If the store cannot be written, the ticket
// works only in this process. The error is ErrQuery if the token has too many tickets.
func (m *SessionManager) NewTicket(ctx context.Context, t Token, person string) (string, error) {
	s := NewSession(t, person, TicketLifetime)
	if !m.tickets.add(s) {
		return "", fmt.Errorf("the request is %w: this token has %d unexpired login links; try again in two minutes", ErrQuery, maxTickets)
	}
	ctx, cancel := context.WithTimeout(ctx, optionalWriteTimeout)
	defer cancel()
	if m.o.Shared.AddTicket(ctx, s.ID, TicketLifetime) != nil {
		// The write may still take effect, so the ticket needs an ID that the store does not list.
		s.ID = localPrefix + s.ID
	}
	return s.signed(asTicket), nil
}

// Redeem exchanges a ticket for a session. The error is ErrTicketUsed, ErrTicketElsewhere, or the
// store's error if the ticket cannot be checked.
func (m *SessionManager) Redeem(ctx context.Context, ticket string) (*Session, error) {
	s, err := m.open(asTicket, ticket)
	if err != nil {
		return nil, ErrTicketUsed
	}
	if id, local := strings.CutPrefix(s.ID, localPrefix); local {
		err = m.tickets.take(id)
	} else {
		err = m.takeFromStore(ctx, id)
	}
	if err != nil {
		return nil, err
	}
	return NewSession(s.Token, s.Person, SessionLifetime), nil
}

func (m *SessionManager) takeFromStore(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, sessionStoreTimeout)
	defer cancel()
	taken, err := m.o.Shared.TakeTicket(ctx, id)
	if err == nil && !taken {
		return ErrTicketUsed
	}
	return err
}

// A ticketList contains the tickets that this process has issued. The zero value is empty.
type ticketList struct {
	mu   sync.Mutex // guards byID and its values
	byID map[string]*issuedTicket
}

type issuedTicket struct {
	token   string // the token's name
	expires time.Time
	taken   bool
}

// add lists a ticket, or returns false if its token has too many.
func (l *ticketList) add(s *Session) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.byID, func(_ string, t *issuedTicket) bool { return time.Now().After(t.expires) })
	count := 0
	for _, t := range l.byID {
		if t.token == s.Token.Name {
			count++
		}
	}
	if count >= maxTickets {
		return false
	}
	if l.byID == nil {
		l.byID = map[string]*issuedTicket{}
	}
	l.byID[s.ID] = &issuedTicket{token: s.Token.Name, expires: s.Expires}
	return true
}

// take uses up a ticket. The error is ErrTicketUsed or ErrTicketElsewhere.
func (l *ticketList) take(id string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.byID[id]
	switch {
	case t == nil:
		return ErrTicketElsewhere
	case t.taken:
		return ErrTicketUsed
	}
	t.taken = true
	return nil
}
