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

// A scopeWitness runs witness rules on the key and data of a begin call. It stays open after
// a reload, because running attempts may still use it.
type scopeWitness struct {
	spec  *config.RouteWitness
	db    *witness.Database // nil if no database is configured
	rules *witness.Rules
}

// witness returns the witness for spec, reusing an existing one with an equal spec.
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

// document returns the JSON that witness rules read. %q yields valid JSON because keys are
// visible ASCII.
func document(b *claims.BeginRequest) []byte {
	if b.Data == nil {
		return fmt.Appendf(nil, `{"key":%q}`, b.Key)
	}
	return fmt.Appendf(nil, `{"key":%q,"data":%s}`, b.Key, b.Data)
}

// Ask implements lock.Witness.
func (w *scopeWitness) Ask(ctx context.Context, q lock.Question) (lock.WitnessResult, error) {
	d := &delivery.Delivery{Header: http.Header{"Content-Type": {"application/json"}}, Body: q.Request}
	switch response, err := w.rules.Ask(ctx, keyextract.Parse(d)); response {
	case witness.Yes:
		return lock.WitnessYes, nil
	case witness.No:
		return lock.WitnessNo, nil
	case witness.Retry:
		return lock.WitnessRetry, nil
	case witness.Hold:
		return lock.WitnessHold, nil
	default:
		return lock.WitnessInconclusive, err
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
