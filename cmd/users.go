package cmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/troupeio/troupe/codec/configtext"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/restapi/access"
	"github.com/troupeio/troupe/restapi/users"
)

// usersFlags are the flags of the subcommands of troupe users.
type usersFlags struct {
	file              string
	roles, connectors []string
	topics            []string
	keepPassword      bool
	expires           time.Duration
	revoke            string
}

func usersCommand() *cobra.Command {
	var f usersFlags
	c := &cobra.Command{
		Use:   "users",
		Short: "edit the users, roles and tokens in the file of rest.users.file",
		RunE: func(*cobra.Command, []string) error {
			return &fatal{exitUsage, errors.New("troupe users has the commands add, remove, token and list")}
		},
	}
	c.SetFlagErrorFunc(flagError(exitUsage))
	subcommand := func(use, short string, run func(c *cobra.Command, name string) error) *pflag.FlagSet {
		sub := &cobra.Command{Use: use, Short: short, DisableFlagsInUseLine: true}
		sub.RunE = func(c *cobra.Command, args []string) error {
			if len(args) != strings.Count(use, "NAME") || f.file == "" {
				return &fatal{exitUsage, errors.New("usage: troupe users " + use)}
			}
			if err := run(c, strings.Join(args, "")); err != nil {
				return &fatal{exitUsage, err}
			}
			return nil
		}
		sub.Flags().StringVar(&f.file, "file", "", "the users `FILE`, which the workers have in rest.users.file")
		c.AddCommand(sub)
		return sub.Flags()
	}
	fs := subcommand("add NAME --role ROLE [--connectors PATTERN] [--topics PATTERN] --file FILE",
		"add a user, or replace a user's roles and password; the password comes from standard input", f.add)
	f.defineRoles(fs)
	fs.BoolVar(&f.keepPassword, "keep-password", false, "change only the roles of an existing user")
	subcommand("remove NAME --file FILE", "remove a user with all tokens", f.remove)
	fs = subcommand("token NAME [--role ROLE] [--expires DURATION | --revoke ID] --file FILE",
		"print a new token of a user; with --role, add a user that has no password", f.token)
	f.defineRoles(fs)
	fs.DurationVar(&f.expires, "expires", 0, "let the token expire after `DURATION`, such as 720h (default: never)")
	fs.StringVar(&f.revoke, "revoke", "", "remove the token with this `ID` instead; troupe users list shows the IDs")
	subcommand("list --file FILE", "list the users with their roles and tokens", f.list)
	return c
}

func (f *usersFlags) defineRoles(fs *pflag.FlagSet) {
	fs.StringArrayVar(&f.roles, "role", nil,
		"`ROLE`: viewer, operator, editor or admin; repeat it as ROLE:PATTERN to give several roles")
	fs.StringArrayVar(&f.connectors, "connectors", nil,
		"limit the role to connectors that match a `PATTERN`, such as 'orders-*,billing' (default: all)")
	fs.StringArrayVar(&f.topics, "topics", nil,
		"limit the role to topics that match a `PATTERN`, such as 'orders.*' (default: all)")
}

// grants returns the roles of --role. --connectors and --topics limit those that have no patterns of their own.
func (f *usersFlags) grants() (grants []access.Grant, err error) {
	if len(f.roles) == 0 {
		return nil, errors.New("--role is missing; the roles are viewer, operator, editor and admin")
	}
	unused, unusedTopics := len(f.connectors) > 0, len(f.topics) > 0
	for _, role := range f.roles {
		text, _, hasTopics := strings.Cut(role, access.TopicsStart)
		topics := role[len(text):]
		if len(f.topics) > 0 && !hasTopics {
			topics, unusedTopics = access.TopicsStart+strings.Join(f.topics, ",")+"]", false
		}
		if len(f.connectors) > 0 && !strings.Contains(text, ":") {
			text, unused = text+":"+strings.Join(f.connectors, ","), false
		}
		grant, err := access.ParseGrant(text + topics)
		if err != nil {
			return nil, err
		}
		grants = append(grants, grant)
	}
	if unused {
		return nil, errors.New("--connectors has no effect, because each --role has its own patterns")
	}
	if unusedTopics {
		return nil, errors.New("--topics has no effect, because each --role has its own topic patterns")
	}
	return grants, nil
}

func (f *usersFlags) add(c *cobra.Command, name string) error {
	grants, err := f.grants()
	if err := errors.Join(users.CheckName(name), err); err != nil {
		return err
	}
	var hash string
	if !f.keepPassword {
		password, err := readPassword(c.InOrStdin(), c.ErrOrStderr())
		if err == nil {
			hash, err = users.HashPassword(password)
		}
		if err != nil {
			return fmt.Errorf("reading the password from standard input: %w", err)
		}
	}
	done := "added"
	err = users.Edit(f.file, func(file *users.File) error {
		u, exists := file.User(name)
		if exists {
			done = "updated"
		} else if f.keepPassword {
			return f.unknown(name)
		}
		if u.Grants = grants; !f.keepPassword {
			u.Password = hash
		}
		return file.Put(u)
	})
	if err == nil {
		fmt.Fprintf(c.OutOrStdout(), "%s user %s: %s\n", done, redact.Printable(name), describeGrants(grants))
		warnOfPatterns(c.ErrOrStderr(), grants)
	}
	return err
}

// warnOfPatterns warns about patterns that look like regular expressions, and about topic patterns on all connectors.
func warnOfPatterns(w io.Writer, grants []access.Grant) {
	for _, g := range grants {
		if g.Topics != nil && g.Role > access.Viewer && slices.Contains(g.Connectors, access.AllConnectors) {
			fmt.Fprintf(w, "warning: the role %s also covers other teams' connectors; add --connectors\n", g.Role)
		}
		for _, p := range slices.Concat(g.Connectors, g.Topics) {
			if p == ".*" || strings.Contains(p, "-.*") || strings.Contains(p, "_.*") || strings.ContainsAny(p, "^$|") {
				fmt.Fprintf(w, "warning: %q is not read as a regular expression; the only wildcards are * and ?\n", p)
			}
		}
	}
}

// readPassword asks twice on a terminal. From a pipe or a file it takes all input but the last line break.
func readPassword(in io.Reader, prompts io.Writer) (string, error) {
	if file, ok := in.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		var typed [2][]byte
		for i, prompt := range []string{"Password: ", "Repeat the password: "} {
			fmt.Fprint(prompts, prompt)
			var err error
			typed[i], err = term.ReadPassword(int(file.Fd()))
			fmt.Fprintln(prompts)
			if err != nil {
				return "", err
			}
		}
		if string(typed[0]) != string(typed[1]) {
			return "", errors.New("the two passwords differ")
		}
		return string(typed[0]), nil
	}
	const limit = 1024 // far more than a password may have
	text, err := io.ReadAll(io.LimitReader(in, limit))
	if err == nil {
		text, err = configtext.Decode(text)
	}
	return strings.TrimRight(string(text), "\r\n"), err
}

func (f *usersFlags) remove(c *cobra.Command, name string) error {
	err := users.Edit(f.file, func(file *users.File) error {
		if !file.Remove(name) {
			return f.unknown(name)
		}
		return nil
	})
	if err == nil {
		fmt.Fprintf(c.OutOrStdout(), "removed user %s\n", redact.Printable(name))
	}
	return err
}

func (f *usersFlags) unknown(name string) error { return fmt.Errorf("%s has no user %q", f.file, name) }

// token prints only the token on standard output, so that a script can capture it.
func (f *usersFlags) token(c *cobra.Command, name string) error {
	if c.Flags().Changed("revoke") {
		return f.revokeToken(c, name)
	}
	var expires time.Time
	if c.Flags().Changed("expires") {
		if f.expires <= 0 {
			return errors.New("--expires must be positive, such as 720h")
		}
		expires = time.Now().Add(f.expires).UTC().Truncate(time.Second)
	}
	text, token := users.NewToken(expires)
	var grants []access.Grant
	err := users.Edit(f.file, func(file *users.File) error {
		u, exists := file.User(name)
		if len(f.roles)+len(f.connectors)+len(f.topics) > 0 {
			var err error
			grants, err = f.grants()
			if err := errors.Join(users.CheckName(name), err); err != nil {
				return err
			}
			if exists && describeGrants(grants) != describeGrants(u.Grants) {
				return fmt.Errorf("a token has the roles of its user, and %q has %s; for other roles use another name",
					name, describeGrants(u.Grants))
			}
			u.Grants = grants
		} else if !exists {
			return fmt.Errorf("%w; add --role to create a user that has only tokens", f.unknown(name))
		}
		u.Tokens = append(u.Tokens, token)
		return file.Put(u)
	})
	if err == nil {
		fmt.Fprintln(c.OutOrStdout(), text)
		warnOfPatterns(c.ErrOrStderr(), grants)
	}
	return err
}

func (f *usersFlags) revokeToken(c *cobra.Command, name string) error {
	err := users.Edit(f.file, func(file *users.File) error {
		u, exists := file.User(name)
		if !exists {
			return f.unknown(name)
		}
		i := slices.IndexFunc(u.Tokens, func(t users.Token) bool { return t.ID() == f.revoke })
		if i < 0 {
			return fmt.Errorf("user %q has no token with that ID; troupe users list shows the IDs", name)
		}
		u.Tokens = slices.Delete(u.Tokens, i, i+1)
		return file.Put(u)
	})
	if err == nil {
		fmt.Fprintf(c.OutOrStdout(), "revoked token %s\n", f.revoke)
	}
	return err
}

func (f *usersFlags) list(c *cobra.Command, _ string) error {
	file, err := users.Read(f.file)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(c.OutOrStdout(), 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NAME\tROLES\tPASSWORD\tTOKENS")
	for _, u := range file.Users {
		password := "yes"
		if u.Password == "" {
			password = "no"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", redact.Printable(u.Name), describeGrants(u.Grants), password,
			describeTokens(u.Tokens))
	}
	return table.Flush()
}

func describeGrants(grants []access.Grant) string {
	var texts []string
	for _, g := range grants {
		texts = append(texts, g.String())
	}
	slices.Sort(texts)
	return redact.Printable(strings.Join(texts, " "))
}

func describeTokens(tokens []users.Token) string {
	if len(tokens) == 0 {
		return "-"
	}
	var texts []string
	for _, t := range tokens {
		text := t.ID()
		if !t.Expires.IsZero() {
			text += " (until " + t.Expires.Format(time.RFC3339) + ")"
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}
