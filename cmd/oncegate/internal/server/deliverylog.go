package server

import (
	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/telemetry/deliverylog"
)

// openEvidence opens where evidence is kept, and begins to gather it.
func (s *service) openEvidence(c *config.Config) error {
	store, err := stores.OpenDeliveryLog(c)
	if err != nil {
		return err
	}
	o := deliverylog.Options{Namespace: c.Namespace, Retention: c.EvidenceRetention, Log: s.log}
	if store != nil {
		s.evidence, o.Store = store, store
	}
	s.recorder = deliverylog.NewRecorder(o)
	return nil
}

// closeEvidence writes what is left, as far as there is time, and closes it.
func (s *service) closeEvidence() error {
	ctx, cancel := shortly(lastEvidence)
	defer cancel()
	s.recorder.Close(ctx)
	if s.evidence == nil {
		return nil
	}
	return s.evidence.Close()
}
