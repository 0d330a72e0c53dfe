package kafkasource

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"oncegate/config"
	"oncegate/queue/consume"
)

// connect returns a client that works until ctx is done.
func connect(ctx context.Context, k *config.Kafka, options ...kgo.Opt) (*kgo.Client, error) {
	tls, err := k.TLS.Client()
	if err != nil {
		return nil, err
	}
	options = append(options, kgo.WithContext(ctx), kgo.SeedBrokers(k.Brokers...), kgo.DialTLSConfig(tls), kgo.ClientID("oncegate"), kgo.DisableClientMetrics())
	if k.SASL != nil {
		login, err := mechanism(ctx, k.SASL)
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.SASL(login))
	}
	return kgo.NewClient(options...)
}

func mechanism(ctx context.Context, s *config.SASL) (sasl.Mechanism, error) {
	switch s.Mechanism {
	case config.SASLScramSHA256:
		return scram.Auth{User: s.User, Pass: s.Password}.AsSha256Mechanism(), nil
	case config.SASLScramSHA512:
		return scram.Auth{User: s.User, Pass: s.Password}.AsSha512Mechanism(), nil
	case config.SASLOAuthBearer:
		return bearer(ctx, s), nil
	case config.SASLAWSMSKIAM:
		chain, err := awsconfig.LoadDefaultConfig(ctx)
		return aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
			keys, err := chain.Credentials.Retrieve(ctx)
			return aws.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken}, err
		}), err
	}
	return plain.Auth{User: s.User, Pass: s.Password}.AsMechanism(), nil
}

func bearer(ctx context.Context, s *config.SASL) sasl.Mechanism {
	if s.TokenURL == "" {
		return oauth.Auth{Token: s.Password, Extensions: s.Extensions}.AsMechanism()
	}
	client := clientcredentials.Config{ClientID: s.User, ClientSecret: s.Password, TokenURL: s.TokenURL, Scopes: s.Scopes}
	tokens := client.TokenSource(context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Timeout: consume.BrokerTimeout}))
	return oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		token, err := tokens.Token()
		if rejected, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
			err = fmt.Errorf("token_url returned status %d", rejected.Response.StatusCode) // the body may contain the secret
		}
		if err != nil {
			return oauth.Auth{}, err
		}
		return oauth.Auth{Token: token.AccessToken, Extensions: s.Extensions}, nil
	})
}
