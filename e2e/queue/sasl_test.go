package queue

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const loginRejected = "SASL_AUTHENTICATION_FAILED"

// handleLogins adds a SASL mechanism that kfake lacks. It sends reply to a valid login.
func (k fakeKafka) handleLogins(mechanism, reply string, valid func(sent []byte) bool) {
	k.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.KeepControl()
		switch req := req.(type) {
		case *kmsg.SASLHandshakeRequest:
			response := &kmsg.SASLHandshakeResponse{Version: req.Version, SupportedMechanisms: []string{mechanism}}
			if req.Mechanism != mechanism {
				response.ErrorCode = kerr.UnsupportedSaslMechanism.Code
			}
			return response, nil, true
		case *kmsg.SASLAuthenticateRequest:
			if !valid(req.SASLAuthBytes) {
				return &kmsg.SASLAuthenticateResponse{Version: req.Version, ErrorCode: kerr.SaslAuthenticationFailed.Code}, nil, true
			}
			return &kmsg.SASLAuthenticateResponse{Version: req.Version, SASLAuthBytes: []byte(reply)}, nil, true
		}
		return nil, nil, false
	})
}

// The login follows RFC 7628, section 3.1, and the token request follows RFC 6749, section
// 4.4.
func TestKafkaOAuthBearer(t *testing.T) {
	t.Parallel()
	k := newFakeKafka(t)
	f, tp := newConsumeFixture(t), k.newTopic(t, 1)
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		user, password, _ := req.BasicAuth()
		if user != "shop" || password != "right" || req.PostFormValue("grant_type") != "client_credentials" || req.PostFormValue("scope") != "read write" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"access_token":"issued","token_type":"Bearer"}`)
	}))
	defer issuer.Close()
	k.handleLogins("OAUTHBEARER", "", func(sent []byte) bool {
		return string(sent) == "n,,\x01auth=Bearer issued\x01logicalCluster=one\x01\x01"
	})
	with := func(settings string) *topic {
		tp.settings = ", sasl: {mechanism: oauthbearer, extensions: {logicalCluster: one}, " + settings + "}"
		return tp
	}
	client := fmt.Sprintf("token_url: %q, scopes: [read, write], user: shop, ", issuer.URL)
	f.checkBrokers(with("password: issued"), 0)
	f.checkBrokers(with("password: forged"), 1, loginRejected)
	f.checkBrokers(with(client+"password: right"), 0)
	f.checkBrokers(with(client+"password: wrong"), 1, "token_url returned status 401")
}

func TestKafkaIAM(t *testing.T) {
	t.Parallel()
	k := newFakeKafka(t)
	f, tp := newConsumeFixture(t), k.newTopic(t, 1)
	user := aws.Credentials{AccessKeyID: accessKey, SecretAccessKey: "right"}
	role := aws.Credentials{AccessKeyID: "ASIAEXAMPLE", SecretAccessKey: "lent", SessionToken: "a+b/c=="}
	container := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(map[string]any{"AccessKeyId": role.AccessKeyID, "SecretAccessKey": role.SecretAccessKey, "Token": role.SessionToken, "Expiration": time.Now().Add(time.Hour)})
	}))
	defer container.Close()
	f.write("credentials", "[shop]\naws_access_key_id = "+accessKey+"\naws_secret_access_key = right\n")
	tp.settings = ", sasl: {mechanism: AWS_MSK_IAM}"
	k.handleLogins("AWS_MSK_IAM", `{"version":"2020_10_22","request-id":"1"}`, func(sent []byte) bool {
		return isIAMLogin(t.Context(), sent, user) || isIAMLogin(t.Context(), sent, role)
	})
	with := func(env ...string) *consumeFixture {
		f.env = append(env, "AWS_REGION=eu-west-1", "AWS_EC2_METADATA_DISABLED=true", "AWS_SHARED_CREDENTIALS_FILE=credentials", "AWS_CONFIG_FILE=none")
		return f
	}
	with("AWS_ACCESS_KEY_ID="+accessKey, "AWS_SECRET_ACCESS_KEY=right").checkBrokers(tp, 0)
	with("AWS_ACCESS_KEY_ID="+accessKey, "AWS_SECRET_ACCESS_KEY=wrong").checkBrokers(tp, 1, loginRejected)
	with("AWS_PROFILE=shop").checkBrokers(tp, 0)
	with("AWS_CONTAINER_CREDENTIALS_FULL_URI="+container.URL).checkBrokers(tp, 0)
}

// isIAMLogin compares sent with the payload that https://github.com/aws/aws-msk-iam-auth
// specifies. It uses AWS's signer, which is independent of franz-go's.
func isIAMLogin(ctx context.Context, sent []byte, keys aws.Credentials) bool {
	var got map[string]string
	if json.Unmarshal(sent, &got) != nil {
		return false
	}
	at, err := time.Parse("20060102T150405Z", got["x-amz-date"])
	if err != nil || time.Since(at).Abs() > 15*time.Minute {
		return false
	}
	req := httptest.NewRequestWithContext(ctx, http.MethodGet, "kafka://127.0.0.1/?Action=kafka-cluster:Connect&X-Amz-Expires=900", nil)
	signed, _, err := v4.NewSigner().PresignHTTP(ctx, keys, req, fmt.Sprintf("%x", sha256.Sum256(nil)), "kafka-cluster", "eu-west-1", at)
	if err != nil {
		return false
	}
	u, err := req.URL.Parse(signed)
	if err != nil {
		return false
	}
	want := map[string]string{"version": "2020_10_22", "host": u.Host, "user-agent": got["user-agent"]}
	for name, values := range u.Query() {
		want[strings.ToLower(name)] = values[0]
	}
	return maps.Equal(got, want)
}
