package claimsapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"

	"oncegate/claims"
	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/witness"
)

// A scopeWitness is asked about a claim by the document that its begin left. It outlives
// the configuration that named it, since attempts do.
type scopeWitness struct {
	spec  *config.RouteWitness
	db    *witness.Database // nil where no rule has SQL
	rules *witness.Rules
}

// witness returns the witness that spec describes: the same one for the same words.
func (s *Server) witness(spec *config.RouteWitness) (w *scopeWitness, err error) {
	for _, w := range s.witnesses {
		if reflect.DeepEqual(w.spec, spec) {
			return w, nil
		}
	}
	w = &scopeWitness{spec: spec}
	if spec.DB != nil {
		if w.db, err = witness.OpenDatabase(*spec.DB); err != nil {
			return nil, err
		}
	}
	if w.rules, err = witness.Compile(spec.Rules, witness.Options{Database: w.db}); err != nil {
		return nil, errors.Join(err, w.close())
	}
	s.witnesses = append(s.witnesses, w)
	return w, nil
}

// document is what a witness's rules read. Go and JSON quote visible ASCII alike.
func document(b *claims.BeginRequest) []byte {
	if b.Data == nil {
		return fmt.Appendf(nil, `{"key":%q}`, b.Key)
	}
	return fmt.Appendf(nil, `{"key":%q,"data":%s}`, b.Key, b.Data)
}

// Ask implements lock.Witness.
func (w *scopeWitness) Ask(ctx context.Context, q lock.Question) (lock.WitnessResult, error) {
	d := &delivery.Delivery{Header: http.Header{"Content-Type": {"application/json"}}, Body: q.Request}
	switch answer, err := w.rules.Ask(ctx, keyextract.Parse(d)); answer {
	case witness.Yes:
		return lock.WitnessYes, nil
	case witness.No:
		return lock.WitnessNo, nil
	case witness.Retry:
		return lock.WitnessRetry, nil
	case witness.Hold:
		return lock.WitnessHold, nil
	default:
		return lock.WitnessNothing, err
	}
}

func (w *scopeWitness) close() error {
	if w.rules != nil {
		w.rules.Close()
	}
	if w.db == nil {
		return nil
	}
	return w.db.Close()
}
