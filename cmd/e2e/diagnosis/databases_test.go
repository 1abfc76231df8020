package diagnosis

import (
	"fmt"
	"strings"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/restapi"
)

const (
	people   = "create table $t (id int primary key, name text);"
	login    = "create user $t password '" + password + "' in role logins;"
	grant    = "grant all on $t to $t;"
	newLogin = "alter user $t password 'changed';" +
		"select pg_terminate_backend(pid) from pg_stat_activity where usename = '$t';"
	// retrying is the health of a task that retries, restarts and finally gives up.
	retrying   = "WAITING|STALLED|RESTARTING|FAILED"
	bothPeople = "(1,Ann) (2,Bo)"
)

func person(id int, name string) string {
	return fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"},`+
		`{"field":"name","type":"string"}]},"payload":{"id":%d,"name":%q}}`, id, name)
}

// jdbc runs the statements, and returns the settings that both JDBC connectors need. The connector uses its own
// database user if the statements create one.
func (c *subject) jdbc(class, statements string) map[string]string {
	c.sql(statements + " select 1")
	user := c.postgres.User
	if strings.Contains(statements, login) {
		user = c.table
	}
	return map[string]string{"connector.class": "io.confluent.connect.jdbc." + class, "connection.url": c.postgres.URL,
		"connection.user": user, "connection.password": password, "value.converter": harness.JSONConverter}
}

// jdbcSink returns a sink whose topic has Ann.
func (c *subject) jdbcSink(statements string, settings ...string) map[string]string {
	c.topic(person(1, "Ann"))
	return harness.With(c.jdbc("JdbcSinkConnector", statements),
		append([]string{"topics", c.name, "table.name.format", c.table}, settings...)...)
}

func jdbcSink(statements string, settings ...string) func(*subject) map[string]string {
	return func(c *subject) map[string]string { return c.jdbcSink(statements, settings...) }
}

// jdbcSource returns a source that writes the ids of its table to the connector's topic.
func (c *subject) jdbcSource(statements string, settings ...string) map[string]string {
	c.topic()
	return harness.With(c.jdbc("JdbcSourceConnector", statements), append([]string{
		"table.whitelist", c.table, "mode", "incrementing", "incrementing.column.name", "id", "poll.interval.ms", "200",
		"topic.prefix", "x", "value.converter.schemas.enable", "false", "transforms", "topic,id",
		"transforms.topic.type", transforms + "RegexRouter", "transforms.topic.regex", ".*",
		"transforms.topic.replacement", c.name,
		"transforms.id.type", transforms + "ExtractField$Value", "transforms.id.field", "id"}, settings...)...)
}

func statements(text string) func(*subject) { return func(c *subject) { c.sql(text) } }

var (
	annArrived = tableHas("(1,Ann)")
	produceBo  = produce(person(2, "Bo"))
)

// annCommitted waits until the sink has written Ann and will not write her again.
func annCommitted(c *subject) {
	annArrived(c)
	c.worker.WaitAccount(c.name, 1, restapi.Account{In: 1, Acknowledged: 1})
}

var databaseRows = []row{
	{name: "table-dropped", create: jdbcSink(people), then: all(annCommitted, statements("drop table $t"), produceBo),
		health: "FAILED", cause: advice.NotFound, stage: "connector", text: `t_table_dropped" does not exist`,
		cures: []cure{set("auto.create")}, arrived: tableHas("(2,Bo)")},
	{name: "table-renamed", create: jdbcSink(people),
		then:   all(annCommitted, statements("alter table $t rename to elsewhere"), produceBo),
		health: "FAILED", cause: advice.NotFound, stage: "connector", text: `t_table_renamed`,
		cures: []cure{restartAfter(statements("alter table elsewhere rename to $t"))}, arrived: tableHas(bothPeople)},
	{name: "column-absent", create: jdbcSink("create table $t (id int);"), then: produceBo,
		health: "FAILED", cause: advice.SchemaMismatch, stage: "connector", text: `name`,
		cures: []cure{restartAfter(statements("alter table $t add name text"))}, arrived: tableHas(bothPeople)},
	{name: "value-too-long", create: jdbcSink("create table $t (id int, name varchar(2));"), then: produceBo,
		health: "FAILED", cause: advice.BadRecord, stage: "connector", text: `too long`,
		cures: []cure{set(queue)}, arrived: all(tableHas("(2,Bo)"), topicHas("-dlq", person(1, "Ann"))),
		remains: "SKIPPING"},
	{name: "enum-column",
		create: jdbcSink("create type $t_name as enum ('Ann'); create table $t (id int, name $t_name);"),
		health: retrying, cause: advice.BadRecord, stage: "connector", text: `column name .*SQLSTATE 42804\)(\.|; put is)`,
		cures: []cure{editTo("connection.url", func(c *subject) string {
			return c.postgres.URL + "?stringtype=unspecified"
		})}, arrived: annArrived},
	{name: "column-required", create: jdbcSink(people),
		then: all(annCommitted, statements("alter table $t add n int not null default 0; alter table $t alter n drop default"),
			produceBo),
		health: "FAILED", cause: advice.BadRecord, stage: "connector", text: `violates not-null`,
		cures:   []cure{restartAfter(statements("alter table $t alter n set default 0"))},
		arrived: tableHas("(1,Ann,0) (2,Bo,0)")},
	{name: "privilege-absent", create: jdbcSink(people + login + "grant select on $t to $t;"), then: produceBo,
		health: retrying, cause: advice.Permission, stage: "connector", text: `permission denied`,
		cures: []cure{restartAfter(statements(grant))}, arrived: tableHas(bothPeople)},
	{name: "database-unreachable",
		create: func(c *subject) map[string]string {
			return c.jdbcSink(people, "connection.url", "jdbc:postgresql://"+c.closed+"/g")
		},
		health: retrying, cause: advice.Unreachable, stage: "connector", text: `is unreachable.*refused`,
		cures: []cure{editTo("connection.url", func(c *subject) string { return c.postgres.URL })}, arrived: annArrived},
	{name: "sink-password", create: jdbcSink(people + login + grant),
		then:   all(annCommitted, statements(newLogin), produceBo),
		health: retrying, cause: advice.Authentication, stage: "connector", text: `^PostgreSQL at \S+ refuses the login`,
		cures: []cure{edit("connection.password", "changed")}, arrived: tableHas(bothPeople)},
	{name: "source-password",
		create: func(c *subject) map[string]string {
			return c.jdbcSource(people + login + grant + "insert into $t values (1);")
		},
		then:   all(topicHas("", "1"), statements(newLogin+"insert into $t values (2)")),
		health: retrying, cause: advice.Authentication, stage: "connector", text: `^PostgreSQL at \S+ refuses the login`,
		cures: []cure{edit("connection.password", "changed")}, arrived: topicHas("", "1", "2")},
	{name: "secret-renamed",
		create: func(c *subject) map[string]string {
			return c.jdbcSink(people+login+grant, "connection.password", "${file:"+c.write("secrets", "db="+password)+":db}")
		},
		then: all(annCommitted, func(c *subject) {
			c.write("secrets", "database="+password)
			c.shell("troupe restart " + c.name) // it waits for the new run
		}, produceBo),
		health: retrying, cause: advice.UnresolvedReference, stage: "connector", text: `secrets:db`,
		cures:   []cure{restartAfter(func(c *subject) { c.write("secrets", "db="+password) })},
		arrived: tableHas(bothPeople)},
	{name: "table-locked", create: jdbcSink(people),
		then: all(annCommitted, func(c *subject) {
			var err error
			c.lock, err = c.db.BeginTx(c.root.Context(), nil)
			must(c.t, err)
			_, err = c.lock.Exec("lock table " + c.table)
			must(c.t, err)
		}, produceBo),
		health: "STALLED", cause: advice.Slow, stage: "connector", text: `^put has not returned`,
		cures: []cure{outside(func(c *subject) { must(c.t, c.lock.Rollback()) })}, arrived: tableHas(bothPeople)},
	{name: "whitelist-outdated",
		create: func(c *subject) map[string]string { return c.jdbcSource(people, "table.poll.interval.ms", "500") },
		then:   all(restarted, statements("alter table $t rename to $t2; insert into $t2 values (1), (2)")),
		health: "WAITING", cause: advice.NoMatch, stage: "connector", text: `^no table .*outdated .*it has .*outdated2`,
		cures:   []cure{editTo("table.whitelist", func(c *subject) string { return c.table + "2" })},
		arrived: topicHas("", "1", "2")},
	{name: "rows-from-the-future",
		create: func(c *subject) map[string]string {
			return c.jdbcSource("create table $t (id int primary key, at timestamp not null);"+
				"insert into $t values (1, now() at time zone 'Asia/Tokyo');",
				"mode", "timestamp+incrementing", "timestamp.column.name", "at")
		},
		health: "WAITING", cause: advice.Configuration, stage: "connector", text: `db.timezone`,
		cures: []cure{edit("db.timezone", "Asia/Tokyo")}, arrived: topicHas("", "1")},
}
