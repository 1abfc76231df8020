package secretstore

import (
	"net/http"
	"testing"

	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/testrig/awstest"
)

func TestSecretsManager(t *testing.T) {
	const arn = "arn:aws:secretsmanager:eu-west-1:123456789012:secret:prod/db-AbCdEf"
	server := awstest.Start(t)
	server.Put("prod/db", `{"password":"s3cret-1"}`)
	server.Put("prod/db", `{"password":"s3cret\u002d2","port":5432,"big":12345678901234567890,"none":null}`)
	server.Put(arn, `{"password":"s3cret-arn"}`)
	server.Put("token", "s3cret-plain")
	p := open(t, AWSClass)
	for reference, want := range map[string]string{"prod/db:password": "s3cret-2", "prod/db:port": "5432",
		"prod/db:big": "12345678901234567890", "prod/db?stage=AWSPREVIOUS:password": "s3cret-1",
		"prod/db?version=v1:password": "s3cret-1", "token": "s3cret-plain", "token:": "s3cret-plain",
		arn + ":password": "s3cret-arn", arn: `{"password":"s3cret-arn"}`} {
		wantValue(t, p, reference, want)
	}
	for reference, want := range map[string]string{"prod/db:user": "no key user", "prod/db:none": "no key none",
		"token:k": "not a JSON object", "nothing:k": "ResourceNotFoundException", "arn:aws:x": "an ARN has the form",
		"prod/db?label=x:password": "?stage=LABEL"} {
		wantError(t, p, reference, advice.UnresolvedReference, want)
	}

	for code, status := range map[string]int{"InternalServiceError": 500, "ThrottlingException": 400} {
		server.Fail(status, code)
		wantValue(t, p, "prod/db:password", "s3cret-2")
		wantError(t, p, "new:k", advice.Unreachable, code)
	}
	server.Fail(http.StatusBadRequest, "AccessDeniedException")
	wantError(t, p, "prod/db:password", advice.Permission, "AccessDeniedException")
	server.Fail(0, "")

	wantError(t, open(t, AWSClass, "access.key.id", "WRONG", "secret.access.key", "s3cret"), "token",
		advice.Authentication, "UnrecognizedClientException")
	wantValue(t, open(t, AWSClass, "role.arn", "arn:aws:iam::1:role/r", "endpoint", server.URL), "token", "s3cret-plain")
	if r := server.Requests(); r[len(r)-1].AccessKey != awstest.RoleKey {
		t.Errorf("the secret was not read with the role: %v", r[len(r)-1])
	}
	t.Setenv("AWS_REGION", "")
	wantError(t, open(t, AWSClass), "token", advice.Configuration, "p.param.region is not set")
}
