package cdc

import (
	"errors"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/advice"
)

const reselectClass = "io.debezium.processors.reselect.ReselectColumnsPostProcessor"

// reselectRule is the configuration of ReselectColumnsPostProcessor, which reads missing values from the table.
type reselectRule struct {
	columns            Filter // of "schema.table:column"
	unavailable, nulls bool
	fail               bool // if the row no longer exists
	modeSetting        string
}

// processorSetting also accepts the older form of the setting, without the prefix "post.processors".
func processorSetting(config map[string]string, alias, name string) string {
	value, ok := config["post.processors."+alias+"."+name]
	if !ok {
		value = config[alias+"."+name]
	}
	return strings.TrimSpace(value)
}

func parseReselect(config map[string]string) (*reselectRule, error) {
	aliases := configdef.SplitList(config["post.processors"])
	if len(aliases) == 0 {
		return nil, nil
	}
	if len(aliases) > 1 {
		return nil, notBuilt("post.processors", config["post.processors"])
	}
	get := func(name string) string { return processorSetting(config, aliases[0], "reselect."+name) }
	include, includeErr := ParsePatterns(get("columns.include.list"))
	exclude, excludeErr := ParsePatterns(get("columns.exclude.list"))
	if err := errors.Join(includeErr, excludeErr); err != nil {
		return nil, configdef.ErrorOn("post.processors", "Invalid column list of the post processor %s: %v",
			aliases[0], err)
	}
	return &reselectRule{
		columns:     Filter{include, exclude},
		unavailable: !strings.EqualFold(get("unavailable.values"), "false"),
		nulls:       !strings.EqualFold(get("null.values"), "false"),
		fail:        strings.EqualFold(get("error.handling.mode"), "fail"),
		modeSetting: "post.processors." + aliases[0] + ".reselect.error.handling.mode",
	}, nil
}

// reselect replaces the missing values of a row by the table's present ones.
func (e *Emitter) reselect(t *Table, row []data.Value) error {
	rule := e.settings.reselect
	var missing []int
	for _, i := range t.reselected {
		if v := row[i]; v.IsNull() && rule.nulls || !v.IsNull() && v == t.Columns[i].Unavailable && rule.unavailable {
			missing = append(missing, i)
		}
	}
	if missing == nil {
		return nil
	}
	session, ok := e.session.(reselector)
	if !ok {
		return nil
	}
	found, err := session.Reselect(e.ctx, t, row, missing)
	switch {
	case err != nil || found:
		t.fill(row)
		return err
	case rule.fail:
		return advice.With(data.Errorf("cannot read the missing columns of a changed row of %s: the row no longer "+
			"exists", t.name), advice.BadRecord,
			advice.Set("Accept such rows with "+rule.modeSetting+"=warn.", rule.modeSetting, "warn"))
	}
	t.warnOnce("", "cannot read the missing columns of a changed row because the row no longer exists")
	return nil
}
