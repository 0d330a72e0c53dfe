// Package harness provides the parts of an end-to-end test: a Laravel app (the "shop")
// behind nginx and PHP-FPM, the oncegate binary, and a sender that signs webhooks with
// Stripe's library.
//
//	shop := harness.NewShop(t, harness.ShopOptions{})
//	gate := binary.Serve(t, harness.Config{Upstream: shop.URL, Routes: harness.StripeRoute})
//	resp := harness.NewSender().Send(t.Context(), gate.URL+harness.WebhookPath, harness.NewEvent(1).Delivery())
//
// Tests count effects in the shop's database, so they do not depend on what oncegate
// reports.
package harness
