package admin

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"oncegate/lock"
)

// A Receipt is what the store said of one event at one moment. It holds no bodies, but
// their digests.
type Receipt struct {
	IssuedAt time.Time `json:"issued_at"`
	Store    string    `json:"store"`
	Evidence string    `json:"evidence"` // see Status.Evidence
	Event    *History  `json:"event"`
}

// A SignedReceipt is a receipt under the configuration's receipt_key.
type SignedReceipt struct {
	JWS string `json:"jws"` // a compact JWS (RFC 7515) by EdDSA (RFC 8037) of issued_at, store, evidence and event, a History
}

// receiptType keeps other things that the same key has signed from passing for receipts.
const receiptType = "oncegate-receipt+json"

var (
	// ErrNoReceiptKey says that nothing can be signed.
	ErrNoReceiptKey = errors.New("the configuration has no receipt_key; `openssl genpkey -algorithm ed25519` makes one")
	// ErrReceipt says that a text is no receipt of this key's.
	ErrReceipt = errors.New("the receipt does not hold")
)

// Receipt signs what is known of an event. Its error is ErrNoReceiptKey, ErrNotFound or the
// store's: a timeline that can't be read is not signed as an empty one.
func (svc *Service) Receipt(ctx context.Context, scope string, digest lock.Digest) (*SignedReceipt, error) {
	c := svc.Settings()
	if c.ReceiptKey == nil {
		return nil, ErrNoReceiptKey
	}
	history, err := svc.Show(ctx, scope, digest, false)
	if err != nil {
		return nil, err
	}
	if history.EvidenceError != "" {
		return nil, fmt.Errorf("%w: %s", lock.ErrUnavailable, history.EvidenceError)
	}
	history.Changes, history.Questions, history.Claim.Taken = nil, nil, nil // no outsider's business
	payload, err := json.Marshal(Receipt{time.Now().UTC(), c.Store.Kind, svc.EvidencePlace(), history})
	if err != nil {
		return nil, err
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: c.ReceiptKey}, new(jose.SignerOptions).WithType(receiptType))
	if err != nil {
		return nil, err
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		return nil, err
	}
	text, err := signed.CompactSerialize()
	return &SignedReceipt{text}, err
}

// VerifyReceipt returns what a receipt says, if it was signed by the key whose public half
// is given in PEM. Its error is ErrReceipt, or ErrQuery for the key.
func VerifyReceipt(jws string, publicKey []byte) (*Receipt, error) {
	var key ed25519.PublicKey
	if block, _ := pem.Decode(publicKey); block != nil {
		parsed, _ := x509.ParsePKIXPublicKey(block.Bytes) // with an error it is no key
		key, _ = parsed.(ed25519.PublicKey)
	}
	if key == nil {
		return nil, malformed("the key", "it must be an Ed25519 public key in PEM, as `openssl pkey -pubout` writes it")
	}
	signed, err := jose.ParseSignedCompact(strings.TrimSpace(jws), []jose.SignatureAlgorithm{jose.EdDSA})
	if err != nil {
		return nil, fmt.Errorf("%w: it is not what `claims show --signed` prints", ErrReceipt)
	}
	payload, err := signed.Verify(key)
	if err != nil {
		return nil, fmt.Errorf("%w: it was changed, or signed with another key", ErrReceipt)
	}
	var r Receipt
	if signed.Signatures[0].Protected.ExtraHeaders[jose.HeaderType] != receiptType || json.Unmarshal(payload, &r) != nil || r.Event == nil {
		return nil, fmt.Errorf("%w: this key signed it, but not as a receipt", ErrReceipt)
	}
	return &r, nil
}
