package cluster

// ConfigCheck is the result of checking a connector's configuration without storing it.
type ConfigCheck struct {
	Errors   []Warning `json:"errors"`   // why a worker would refuse it
	Warnings []Warning `json:"warnings"` // what a worker would log about it
}

// PluginSummary describes a plugin for people who choose one.
type PluginSummary struct {
	Class       string   `json:"class"`
	Name        string   `json:"name"` // the shortest name that a configuration can use
	Type        string   `json:"type"`
	Version     string   `json:"version"`
	BuiltIn     bool     `json:"builtin"`
	Description string   `json:"description"` // one sentence; "" for a plugin from plugin.path
	Also        []string `json:"also"`        // other vendors' classes that the same built-in connector implements
	// DefaultFor lists the settings, such as value.converter, for which this worker uses the plugin by default.
	DefaultFor []string `json:"default_for,omitempty"`
	// Suggested has the settings that a new connector should have, where compatibility keeps a worse default.
	Suggested map[string]string `json:"suggested,omitempty"`
	Keywords  []string          `json:"keywords,omitempty"` // further words that a search should find
	Form      []FormField       `json:"form,omitempty"`     // the settings that a user chooses, in their order
	Inert     []string          `json:"inert,omitempty"`    // the settings that are accepted and have no effect
}

// FormField is a setting in a plugin's short form.
type FormField struct {
	Name     string `json:"name"`
	Required bool   `json:"required"`
	Help     string `json:"help"` // one line
	Offers   string `json:"offers,omitempty"`
}

// The lists that a [FormField] can offer.
const (
	OffersTopic       = "topic"       // one of GET /topics
	OffersTopics      = "topics"      // several of them
	OffersTables      = "tables"      // several of POST /config/tables
	OffersRecommended = "recommended" // several of the tables that validation recommends
)

// Choice is an item that a form offers.
type Choice struct {
	Name  string `json:"name"`
	Value string `json:"value"` // the list item that selects it
}
