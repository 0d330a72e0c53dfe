package keyextract

import (
	"encoding/base64"
	"slices"
	"strings"

	"oncegate/delivery"
)

// jws compiles a selector's jws setting, which is the JSON pointer to a signed token (JWS)
// in the body. The selector then reads its value from that token's payload.
func (c *compiler) jws(field, pointer string, sel *selector) {
	token := c.pointer(field, pointer)
	if sel.in != inJSON || sel.inItem || len(token) >= len(sel.path) || !slices.Equal(token, sel.path[:len(token)]) {
		c.errorf(field, "must be a prefix of the json pointer, as in {jws: /token, json: /token/id}, and cannot be used in a form or batch item")
		return
	}
	sel.in = inJWS
	sel.name = pointer
	sel.tokenDepth = len(token)
}

// findInJWS reads the selector's value from the payload of a signed token (JWS) in the body.
// If the body has a plain JSON object in place of the token, as a preset's unsigned sample
// does, the value is read from that object.
func (sel *selector) findInJWS(doc *Document) (Value, *Error) {
	body, err := doc.jsonBody()
	if err != nil {
		return Value{}, absentIfEmpty(err)
	}
	if doc.payloads == nil {
		doc.payloads = map[string]*once[delivery.Node]{}
	}
	if doc.payloads[sel.name] == nil {
		doc.payloads[sel.name] = new(once[delivery.Node])
	}
	payload, err := doc.payloads[sel.name].get(func() (delivery.Node, *Error) {
		token, err := lookUp(body, sel.path[:sel.tokenDepth])
		if err != nil || token.Kind != Text {
			return delivery.Node{}, err
		}
		return doc.parsePayload(token.Text)
	})
	switch {
	case err != nil:
		return Value{}, absentIfEmpty(err)
	case payload.Kind() == 0:
		return lookUp(body, sel.path)
	}
	return lookUp(payload, sel.path[sel.tokenDepth:])
}

// parsePayload parses the JSON payload of a compact JWS without verifying its signature.
func (doc *Document) parsePayload(compact string) (delivery.Node, *Error) {
	parts := strings.SplitN(compact, ".", 4)
	if len(parts) != 3 {
		return delivery.Node{}, malformed("the JWS does not have three parts")
	}
	if err := doc.reserve(2 * len(compact)); err != nil {
		return delivery.Node{}, err
	}
	payload, err := base64.RawURLEncoding.Strict().DecodeString(parts[1])
	if err != nil {
		return delivery.Node{}, malformed("the JWS payload is not valid base64url")
	}
	return doc.parseJSON(payload)
}
