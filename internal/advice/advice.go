// Package advice lets the code that detects a problem name its cause and its cures. The advice travels with the
// error or the wait to the task's report, from which package diagnose builds a connector's health.
package advice

import (
	"errors"
	"maps"
	"slices"
	"strings"
)

// Cause is the kind of a problem. It is a metric label, so the set is small and fixed.
type Cause string

// The causes. docs/troubleshooting.md describes each one.
const (
	None                Cause = "none"
	Requested           Cause = "requested"
	Starting            Cause = "starting"
	Configuration       Cause = "configuration"
	UnresolvedReference Cause = "unresolved_reference"
	Authentication      Cause = "authentication"
	Permission          Cause = "permission"
	TLS                 Cause = "tls"
	Unreachable         Cause = "unreachable"
	NotFound            Cause = "not_found"
	MissingTopic        Cause = "missing_topic"
	NoMatch             Cause = "no_match"
	NoTasks             Cause = "no_tasks"
	ServerSetting       Cause = "server_setting"
	LostPosition        Cause = "lost_position"
	WrongFormat         Cause = "wrong_format"
	BadRecord           Cause = "bad_record"
	SchemaMismatch      Cause = "schema_mismatch"
	Filtered            Cause = "filtered"
	Throttled           Cause = "throttled"
	Slow                Cause = "slow"
	Kafka               Cause = "kafka"
	ConsumerGroup       Cause = "consumer_group"
	DeadLetterQueue     Cause = "dead_letter_queue"
	Placement           Cause = "placement"
	NodeUnreachable     Cause = "node_unreachable"
	Crash               Cause = "crash"
	DataLoss            Cause = "data_loss"
	Other               Cause = "other"
)

// Causes lists every [Cause].
var Causes = []Cause{None, Requested, Starting, Configuration, UnresolvedReference, Authentication, Permission, TLS,
	Unreachable, NotFound, MissingTopic, NoMatch, NoTasks, ServerSetting, LostPosition, WrongFormat, BadRecord,
	SchemaMismatch, Filtered, Throttled, Slow, Kafka, ConsumerGroup, DeadLetterQueue, Placement, NodeUnreachable, Crash,
	DataLoss, Other}

// Action is the step of a cure that a client can offer as a command or a button.
type Action string

// The actions. A cure that lies outside Troupe has none.
const (
	ActionSet     Action = "set"  // apply Settings and remove Unset
	ActionEdit    Action = "edit" // the user supplies the values of Edit
	ActionRestart Action = "restart"
	ActionResume  Action = "resume"
	ActionReplay  Action = "replay"
	ActionDiscard Action = "discard" // give up the dead-letter records in Letters
	ActionTap     Action = "tap"
	ActionLogs    Action = "logs"
	ActionNodes   Action = "nodes"

	ActionSnapshot     Action = "snapshot"      // start an incremental snapshot of Tables
	ActionResetOffsets Action = "reset_offsets" // stop the connector, reset its offsets and resume it
	ActionDismiss      Action = "dismiss"       // dismiss the finding with the ID Finding
	ActionRepair       Action = "repair"        // verify the sink, and send the differing rows again
)

// Cure is one way to fix a problem. Following it must not lose or garble records, except for [ActionDiscard].
type Cure struct {
	// Text is a sentence. It names settings, but no route, command or button: clients derive those from Action.
	Text     string            `json:"text"`
	Action   Action            `json:"action,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`
	Unset    []string          `json:"unset,omitempty"`
	Edit     []string          `json:"edit,omitempty"`
	Letters  []string          `json:"letters,omitempty"`
	Tables   []string          `json:"tables,omitempty"`
	Finding  string            `json:"finding,omitempty"`
}

// Hide returns c without the secrets that hide removes. The user must supply the settings that would contain one.
func (c Cure) Hide(hide func(string) string) Cure {
	c.Text = hide(c.Text)
	for _, value := range c.Settings {
		if hide(value) != value {
			return Edit(c.Text, slices.Sorted(maps.Keys(c.Settings))...)
		}
	}
	return c
}

// Set returns a cure that can be applied unchanged. keyValues alternates between settings and their values.
func Set(text string, keyValues ...string) Cure {
	c := Cure{Text: text, Action: ActionSet, Settings: make(map[string]string, len(keyValues)/2)}
	for i := 0; i+1 < len(keyValues); i += 2 {
		c.Settings[keyValues[i]] = keyValues[i+1]
	}
	return c
}

// Edit returns a cure for which the user supplies new values of the settings.
func Edit(text string, settings ...string) Cure {
	return Cure{Text: text, Action: ActionEdit, Edit: settings}
}

// Restart returns a cure that ends with a restart of the connector.
func Restart(text string) Cure { return Cure{Text: text, Action: ActionRestart} }

// Outside returns a cure that lies outside Troupe, after which the connector continues by itself.
func Outside(text string) Cure { return Cure{Text: text} }

// Advice is the cause of a problem and its cures, the best first. The zero value gives no advice.
type Advice struct {
	Cause Cause  `json:"cause,omitempty"`
	Cures []Cure `json:"cures,omitempty"`
	Hint  string `json:"-"` // see [Hinted]
}

// Text returns the cures in one line.
func (a Advice) Text() string {
	texts := make([]string, len(a.Cures))
	for i, c := range a.Cures {
		texts[i] = c.Text
	}
	return strings.Join(texts, " ")
}

// With attaches advice to err without changing its text. It returns nil if err is nil.
func With(err error, cause Cause, cures ...Cure) error {
	return Advice{Cause: cause, Cures: cures}.Attach(err)
}

type advised struct {
	error
	advice Advice
}

func (e *advised) Unwrap() error  { return e.error }
func (e *advised) Advice() Advice { return e.advice }

// Of returns the outermost advice in the chain of err. An error gives advice with a method Advice() Advice.
func Of(err error) Advice {
	for ; err != nil; err = errors.Unwrap(err) {
		if e, ok := err.(interface{ Advice() Advice }); ok {
			if a := e.Advice(); a.Cause != "" {
				return a
			}
		}
	}
	return Advice{}
}

// Waiter is a context that takes advice with the reason for a wait.
type Waiter interface {
	WaitingWithAdvice(reason string, a Advice)
}

// Waiting is connectors.Waiting with advice. A context that takes no advice gets the reason alone.
func Waiting(taskContext any, reason string, a Advice) {
	switch tc := taskContext.(type) {
	case Waiter:
		tc.WaitingWithAdvice(reason, a)
	case interface{ Waiting(string) }:
		tc.Waiting(reason)
	}
}
