package secretstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/aws/aws-sdk-go-v2/service/secretsmanager"
	"github.com/aws/smithy-go"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/awsauth"
)

// arnParts is the number of colon-separated parts in the ARN of a secret.
const arnParts = 7

func awsKeys() []configdef.Key {
	return textKeys("region", "endpoint", "profile", "access.key.id", "secret.access.key", "session.token", "role.arn",
		"role.session.name", "role.external.id")
}

// secretsManager is the store for AWS Secrets Manager.
type secretsManager struct {
	params      params
	credentials *awsauth.Source

	mu     sync.Mutex             // guards client
	client *secretsmanager.Client // nil before the first request
}

func newSecretsManager(p params, _ *slog.Logger) (store, error) {
	if endpoint := p.String("endpoint"); endpoint != "" && !isServerURL(endpoint) {
		return nil, p.invalid("endpoint", "must be an http or https URL without a user, password or query")
	}
	if (p.String("access.key.id") == "") != (p.String("secret.access.key") == "") {
		return nil, p.invalid("access.key.id", "and secret.access.key must be set together")
	}
	return &secretsManager{params: p, credentials: awsauth.New(awsauth.Options{Region: p.String("region"),
		Profile: p.String("profile"), AccessKeyID: p.String("access.key.id"),
		SecretAccessKey: p.String("secret.access.key"), SessionToken: p.String("session.token"),
		RoleARN: p.String("role.arn"), SessionName: p.String("role.session.name"),
		ExternalID: p.String("role.external.id")})}, nil
}

func (*secretsManager) String() string { return "AWS Secrets Manager" }

// locate accepts NAME, NAME:KEY, ARN and ARN:KEY. The name or ARN can end with ?stage=LABEL or ?version=ID.
func (*secretsManager) locate(path, key string) (name, field string, err error) {
	switch name, field = path, key; path {
	case "":
		name, field = key, ""
	case "arn": // the reference was split at the ARN's first colon
		parts := append(strings.SplitN(path+":"+key, ":", arnParts+1), "")
		if len(parts) <= arnParts {
			return "", "", errors.New("an ARN has the form arn:aws:secretsmanager:REGION:ACCOUNT:secret:NAME")
		}
		name, field = strings.Join(parts[:arnParts], ":"), parts[arnParts]
	}
	_, err = secretInput(name)
	return name, field, err
}

func secretInput(name string) (*secretsmanager.GetSecretValueInput, error) {
	id, option, hasOption := strings.Cut(name, "?")
	in := &secretsmanager.GetSecretValueInput{SecretId: &id}
	switch key, value, _ := strings.Cut(option, "="); {
	case id == "":
		return nil, errors.New("the secret's name is empty")
	case !hasOption:
	case key == "stage" && value != "":
		in.VersionStage = &value
	case key == "version" && value != "":
		in.VersionId = &value
	default:
		return nil, fmt.Errorf("%s may only be followed by ?stage=LABEL or ?version=ID", id)
	}
	return in, nil
}

func (s *secretsManager) read(ctx context.Context, name string) (string, error) {
	in, err := secretInput(name)
	if err != nil {
		return "", err
	}
	client, err := s.connect(ctx)
	if err != nil {
		return "", advice.With(err, advice.Configuration, advice.Outside("Correct the worker's AWS settings."))
	}
	out, err := client.GetSecretValue(ctx, in)
	switch {
	case err != nil:
		return "", explainAWS(err)
	case out.SecretString != nil:
		return *out.SecretString, nil
	case !utf8.Valid(out.SecretBinary):
		return "", notFound(errors.New("it is binary data, and a setting needs text"))
	}
	return string(out.SecretBinary), nil
}

func (s *secretsManager) connect(ctx context.Context) (*secretsmanager.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil {
		return s.client, nil
	}
	config, err := s.credentials.Config(ctx)
	if err != nil {
		return nil, err
	}
	if config.Region == "" {
		return nil, s.params.invalid("region", "is not set, and neither is AWS_REGION")
	}
	s.client = secretsmanager.NewFromConfig(config, func(o *secretsmanager.Options) {
		// The provider's callers retry, and the source caches credentials itself.
		o.RetryMaxAttempts, o.Credentials = 1, s.credentials
		if endpoint := s.params.String("endpoint"); endpoint != "" {
			o.BaseEndpoint = &endpoint
		}
	})
	return s.client, nil
}

// explainAWS classifies an error of the SDK. It keeps only the text that AWS sent: some of the SDK's errors hold the
// start of a response.
func explainAWS(err error) error {
	if _, ok := errors.AsType[*smithy.DeserializationError](err); ok {
		return unreachable(errors.New("the response is not valid"))
	}
	api, ok := errors.AsType[smithy.APIError](err)
	if !ok {
		if request, sent := errors.AsType[*url.Error](err); sent {
			return unreachable(request)
		}
		if connectors.IsOutage(err) {
			return unreachable(errors.New(err.Error()))
		}
		return loginFailed(errors.New(err.Error()))
	}
	var response interface{ HTTPStatusCode() int }
	overloaded := errors.As(err, &response) && isOverloaded(response.HTTPStatusCode())
	code := api.ErrorCode()
	short := fmt.Errorf("%s: %s", code, api.ErrorMessage())
	switch {
	case overloaded, strings.HasPrefix(code, "Throttling"):
		return unreachable(short)
	case code == "ResourceNotFoundException", code == "InvalidRequestException", code == "ValidationException",
		code == "InvalidParameterException":
		return notFound(short)
	case code == "AccessDeniedException", code == "DecryptionFailure":
		return denied(short)
	}
	return loginFailed(short)
}

// isOverloaded reports whether an HTTP status means that the same request may succeed later.
func isOverloaded(status int) bool {
	return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests
}

func isServerURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil && u.RawQuery == ""
}
