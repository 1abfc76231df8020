package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/auth"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/topology"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
)

// Error codes of the server.
const (
	Unauthorized      = 13
	NamespaceNotFound = 26
	PathNotViable     = 28
	DollarField       = 52
	TokenNotFound     = 280
	HistoryLost       = 286
	TooLarge          = 10334
	DuplicateKey      = 11000

	noImage       = 47
	notReplicaSet = 40573
)

// outageCodes are the errors after which the same command can succeed.
var outageCodes = slices.Concat(
	[]int{6, 7, 89, 133, 202, 384, 9001},                           // another member is unreachable
	[]int{91, 134, 189, 211, 10107, 11600, 11602, 13435, 13436},    // an election, a start or a shutdown
	[]int{24, 46, 50, 64, 112, 262, 365, 462, 14031},               // overload or a full disk
	[]int{43, 63, 136, 150, 175, 215, 234, 237, 249, 11601, 13388}, // a cursor or routing table is out of date
)

// IsOutageCode reports whether a command can succeed later after an error with the code.
func IsOutageCode(code int) bool { return slices.Contains(outageCodes, code) }

// Code returns the code of a server's error, or 0.
func Code(err error) int {
	if e, ok := errors.AsType[mongo.ServerError](err); ok && len(e.ErrorCodes()) > 0 {
		return e.ErrorCodes()[0]
	}
	if e, ok := errors.AsType[driver.Error](err); ok {
		return int(e.Code)
	}
	return 0
}

func isOutage(err error) bool {
	_, noServer := errors.AsType[topology.ServerSelectionError](err)
	_, poolCleared := errors.AsType[interface {
		error
		Retryable() bool
	}](err)
	labeled, ok := errors.AsType[mongo.LabeledError](err)
	return noServer || poolCleared || mongo.IsNetworkError(err) || mongo.IsTimeout(err) || connectors.IsOutage(err) ||
		IsOutageCode(Code(err)) ||
		ok && (labeled.HasErrorLabel("RetryableWriteError") || labeled.HasErrorLabel("ResumableChangeStreamError"))
}

// Explain gives an error of the driver its class, its cause and its cure. It returns nil for nil.
func (c *Client) Explain(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	setting, where := c.uri.setting, "MongoDB at "+c.uri.Address
	refused := connectors.ConfigError("%s: %w", where, err)
	_, inLogin := errors.AsType[*auth.Error](err)
	_, inConnection := errors.AsType[topology.ConnectionError](err)
	switch code := Code(err); {
	case inLogin && code != 0 && !IsOutageCode(code):
		return advice.With(connectors.ConfigError("%s: %v", where, err), advice.Authentication,
			advice.Edit("Correct the user, the password or authSource.", setting))
	case code == Unauthorized:
		return advice.With(refused, advice.Permission, advice.Restart("Log in as a user that has the role readWrite "+
			"for a sink, read for a source of one database, or readAnyDatabase for a source of all."))
	case code == notReplicaSet:
		return advice.With(refused, advice.ServerSetting,
			advice.Restart("Start mongod with --replSet, and run rs.initiate(). One member is enough."))
	case code == noImage:
		return advice.With(refused, advice.ServerSetting, advice.Restart("Enable changeStreamPreAndPostImages on "+
			"the collection, and request images with whenAvailable until the stream has passed the older changes."))
	case code == 0 && strings.Contains(err.Error(), "reports wire version"):
		return advice.With(refused, advice.ServerSetting,
			advice.Restart("Upgrade to MongoDB 4.4 or later, or install the connector's jar."))
	case !isOutage(err) && !inConnection:
		return refused
	}
	err = connectors.Retriable(fmt.Errorf("%s is unavailable: %w", where, selectionReason(err)))
	if text := err.Error(); strings.Contains(text, "x509: ") || strings.Contains(text, "tls: ") {
		return advice.With(err, advice.TLS, advice.Edit("Trust the server's authority with tlsCAFile or a trust "+
			"store, use a host name of its certificate, and supply a client certificate if it requires one.", setting))
	}
	return advice.With(err, advice.Unreachable, advice.Outside("Start the server, or restore its primary."),
		advice.Edit("Check the hosts, tls and replicaSet. If the members announce names that this node cannot reach, "+
			"add directConnection=true.", setting))
}

// selectionReason replaces the driver's description of the whole topology with one member's error.
func selectionReason(err error) error {
	e, ok := errors.AsType[topology.ServerSelectionError](err)
	if !ok {
		return err
	}
	for _, member := range e.Desc.Servers {
		if member.LastError != nil {
			return member.LastError
		}
	}
	return errors.New("no primary or other suitable member responds")
}
