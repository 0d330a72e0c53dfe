package redissource

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/redis/go-redis/v9"

	"oncegate/queue/consume"
)

// The fields that are added to a dead letter.
const idField, groupField, reasonField = "oncegate-id", "oncegate-group", "oncegate-reason"

// maxID is the length of two 64-bit numbers and a hyphen.
const maxID = 41

// restore removes the dead-letter fields from a requeued entry and returns its original ID.
// For any other entry, it returns entry.ID.
func (s *source) restore(entry redis.XMessage) string {
	id, _ := entry.Values[idField].(string)
	if id == "" || len(id) > maxID {
		return entry.ID
	}
	fingerprint, _ := entry.Values[consume.FingerprintHeader].(string)
	for _, name := range []string{idField, groupField, reasonField, consume.FingerprintHeader} {
		delete(entry.Values, name)
	}
	if !consume.HasFingerprint(fingerprint, s.idOf(id), fieldsOf(entry)) {
		return entry.ID
	}
	return id
}

func (s *source) idOf(id string) string { return s.Stream + "/" + id }

// fieldsOf returns an entry's fields, sorted by name.
func fieldsOf(entry redis.XMessage) []consume.Header {
	fields := make([]consume.Header, 0, len(entry.Values))
	for name, value := range entry.Values {
		text, _ := value.(string) // go-redis always returns strings
		fields = append(fields, consume.Header{Name: name, Value: text})
	}
	slices.SortFunc(fields, func(a, b consume.Header) int { return strings.Compare(a.Name, b.Name) })
	return fields
}

func (s *source) message(entry redis.XMessage, deliveries int) *consume.Message {
	firstID := s.restore(entry)
	m := &consume.Message{Receipt: receipt{s, entry, firstID}, ID: s.idOf(firstID), Deliveries: deliveries}
	if s.Field == "" {
		var err error
		if m.Body, err = json.Marshal(entry.Values, json.Deterministic(true)); err != nil {
			m.Body, m.Err = nil, errNotText
		}
		return m
	}
	body, ok := entry.Values[s.Field].(string)
	m.Body = []byte(body)
	if !ok {
		m.Err = fmt.Errorf("the entry has no field %s", s.Field)
	}
	m.Headers = slices.DeleteFunc(fieldsOf(entry), func(field consume.Header) bool { return field.Name == s.Field })
	return m
}

var errNotText = errors.New("the entry is not valid UTF-8, so it cannot be sent as JSON; set `field` to the field that contains the body")

type receipt struct {
	source  *source
	entry   redis.XMessage
	firstID string
}

func (r receipt) Ack() { r.source.keeper.Ack(r.entry.ID) }

func (r receipt) DeadLetter(ctx context.Context, reason string) error {
	s, values := r.source, map[string]any{}
	maps.Copy(values, r.entry.Values)
	values[idField], values[groupField], values[reasonField] = r.firstID, s.Group, reason
	values[consume.FingerprintHeader] = consume.Fingerprint(s.idOf(r.firstID), fieldsOf(r.entry))
	if err := s.client.XAdd(ctx, &redis.XAddArgs{Stream: s.DeadLetter, Values: values}).Err(); err != nil {
		return fmt.Errorf("stream %s: %w", s.DeadLetter, err)
	}
	r.Ack()
	return nil
}
