// Package users authenticates the users of the REST API against files: the users file, which holds roles, hashed
// passwords and hashed tokens, and Kafka Connect's password file. It also edits the users file.
package users

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	"golang.org/x/crypto/bcrypt"

	"github.com/troupeio/troupe/codec/configtext"
	"github.com/troupeio/troupe/restapi/access"
)

// User is an entry of the users file.
type User struct {
	Name     string
	Password string // a bcrypt hash; "" for a user that only has tokens
	Grants   []access.Grant
	Tokens   []Token
}

// Token is the stored form of a bearer token. A token is random, so a fast hash protects it.
type Token struct {
	SHA256  string    `yaml:"sha256"`
	Expires time.Time `yaml:"expires,omitempty"` // zero: never
}

// tokenPrefix distinguishes these tokens from passwords and from the tokens of an identity provider.
const tokenPrefix = "troupe_"

// NewToken returns a new token and its stored form.
func NewToken(expires time.Time) (string, Token) {
	text := tokenPrefix + rand.Text() + rand.Text()
	return text, Token{SHA256: hashToken(text), Expires: expires}
}

func hashToken(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// ID returns a short name for the token, which does not reveal it.
func (t Token) ID() string { return t.SHA256[:8] }

// maxPassword is the number of bytes that bcrypt reads.
const maxPassword = 72

// maxCost bounds the work of one password check to about a second.
const maxCost = 14

// HashPassword returns the stored form of a password.
func HashPassword(password string) (string, error) {
	switch {
	case password == "":
		return "", errors.New("the password is empty")
	case len(password) > maxPassword:
		return "", fmt.Errorf("the password has more than %d bytes", maxPassword)
	case !utf8.ValidString(password) || strings.ContainsFunc(password, unicode.IsControl):
		return "", errors.New("the password must be one line of UTF-8 text without control characters")
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.DefaultCost)
	return string(hash), err
}

// CheckName returns an error if name cannot be sent with basic authentication.
func CheckName(name string) error {
	if name == "" || name != strings.TrimSpace(name) || !utf8.ValidString(name) ||
		strings.ContainsFunc(name, func(c rune) bool { return c == ':' || unicode.IsControl(c) }) {
		return fmt.Errorf("%q is not a valid user name: it must not be empty, start or end with a space, "+
			"or contain a colon or a control character", name)
	}
	return nil
}

// File is the content of a users file: a YAML mapping from user names to their entries.
type File struct {
	Users []User // in the order of the file
	// document keeps the comments and the layout for Save.
	document yaml.Node
}

// Read reads and checks a users file. Its errors name the line, and quote no hash or password.
func Read(path string) (*File, error) {
	text, err := configtext.Read(path)
	if err != nil {
		return nil, fmt.Errorf("reading the users file: %w", err)
	}
	f, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("the users file %s is not valid: %w", path, err)
	}
	return f, nil
}

func parse(text []byte) (*File, error) {
	f := &File{}
	documents, err := decodeDocuments(text)
	switch {
	case err != nil:
		return nil, err
	case len(documents) > 1:
		return nil, fmt.Errorf("line %d: a second YAML document starts here", documents[1].Line)
	case len(documents) == 0 || documents[0].Content[0].Tag == "!!null":
		f.document = emptyDocument(commentsOf(text))
		return f, nil
	}
	f.document = *documents[0]
	owners := make(map[string]string) // user names by token hash
	err = eachMember(f.document.Content[0], func(name string, entry *yaml.Node) error {
		u, err := parseUser(name, entry)
		if err != nil {
			return err
		}
		for _, t := range u.Tokens {
			if other, taken := owners[t.SHA256]; taken {
				return fmt.Errorf("the user %s has the token %s too", other, t.ID())
			}
			owners[t.SHA256] = name
		}
		f.Users = append(f.Users, u)
		return nil
	})
	return f, err
}

// lineError is an error in a member of a mapping. Nested errors spell out the path to the member.
type lineError struct {
	line int
	path string
	err  error
}

func (e *lineError) Error() string { return fmt.Sprintf("line %d: %s: %v", e.line, e.path, e.err) }

// eachMember calls visit for each member of a mapping, and refuses repeated names.
func eachMember(mapping *yaml.Node, visit func(name string, value *yaml.Node) error) error {
	if mapping.Kind != yaml.MappingNode {
		return errors.New("lines of the form `name: value` are expected")
	}
	seen := make(map[string]bool)
	for i := 0; i < len(mapping.Content); i += 2 {
		key, err := mapping.Content[i], errors.New("it appears twice")
		if !seen[key.Value] {
			seen[key.Value], err = true, visit(key.Value, mapping.Content[i+1])
		}
		if inner, ok := errors.AsType[*lineError](err); ok {
			return &lineError{inner.line, key.Value + "." + inner.path, inner.err}
		} else if err != nil {
			return &lineError{key.Line, key.Value, err}
		}
	}
	return nil
}

func parseUser(name string, entry *yaml.Node) (User, error) {
	u := User{Name: name}
	if err := CheckName(name); err != nil {
		return u, err
	}
	var topics *yaml.Node
	err := eachMember(entry, func(member string, value *yaml.Node) (err error) {
		switch member {
		case "password":
			u.Password, err = value.Value, checkHash(value.Value)
		case "roles":
			u.Grants, err = parseGrants(value)
		case "topics":
			topics = value
		case "tokens":
			u.Tokens, err = parseTokens(value)
		default:
			err = errors.New("a user has only the members password, roles, topics and tokens")
		}
		return err
	})
	if err == nil && len(u.Grants) == 0 {
		err = errors.New("the user has no roles")
	}
	if err == nil && topics != nil {
		err = addTopics(u.Grants, topics)
	}
	return u, err
}

// addTopics limits grants by the member topics, which maps roles to topic patterns.
func addTopics(grants []access.Grant, topics *yaml.Node) error {
	errForm := errors.New(`topics needs a list of patterns for each limited role, such as {editor: ["orders.*"]}`)
	if topics.Kind != yaml.MappingNode {
		return errForm
	}
	return eachMember(topics, func(name string, value *yaml.Node) error {
		role, err := access.ParseRole(name)
		var patterns []string
		switch {
		case err != nil:
			return err
		case value.Decode(&patterns) != nil:
			return errForm
		case !slices.ContainsFunc(grants, func(g access.Grant) bool { return g.Role == role }):
			return errors.New("topics names a role that the user does not have")
		}
		for i, g := range grants {
			if g.Role == role && err == nil {
				grants[i], err = g.WithTopics(patterns)
			}
		}
		return err
	})
}

func checkHash(hash string) error {
	const hashLength = 60
	cost, err := bcrypt.Cost([]byte(hash))
	if err != nil || len(hash) != hashLength {
		return errors.New("it is not a bcrypt hash; set it with `troupe users add`")
	}
	if cost > maxCost {
		return fmt.Errorf("the hash has the cost %d; the limit is %d", cost, maxCost)
	}
	return nil
}

func parseGrants(roles *yaml.Node) (grants []access.Grant, err error) {
	err = eachMember(roles, func(name string, value *yaml.Node) error {
		role, err := access.ParseRole(name)
		if err != nil {
			return err
		}
		var patterns []string
		if value.Decode(&patterns) != nil {
			return errors.New(`a list of connector patterns is expected, such as ["orders-*"]`)
		}
		grant, err := access.NewGrant(role, patterns)
		grants = append(grants, grant)
		return err
	})
	return grants, err
}

func parseTokens(list *yaml.Node) ([]Token, error) {
	if list.Kind != yaml.SequenceNode {
		return nil, errors.New("a list is expected; add tokens with `troupe users token`")
	}
	tokens := make([]Token, len(list.Content))
	for i, entry := range list.Content {
		t := &tokens[i]
		err := eachMember(entry, func(member string, value *yaml.Node) error {
			switch member {
			case "sha256":
				t.SHA256 = strings.ToLower(value.Value)
			case "expires":
				if value.Decode(&t.Expires) != nil {
					return errors.New("a time such as 2027-01-31T00:00:00Z is expected")
				}
			default:
				return errors.New("a token has only the members sha256 and expires")
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		if sum, err := hex.DecodeString(t.SHA256); err != nil || len(sum) != sha256.Size {
			return nil, fmt.Errorf("token %d needs a member sha256 with 64 hexadecimal digits", i+1)
		}
	}
	return tokens, nil
}
