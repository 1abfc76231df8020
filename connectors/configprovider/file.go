package configprovider

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/configtext"
	"github.com/troupeio/troupe/codec/properties"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/confine"
)

// fileProvider is org.apache.kafka.common.config.provider.FileConfigProvider:
// path is a .properties file.
type fileProvider struct {
	allowed allowedPaths
	logger  *slog.Logger
	ttl     time.Duration
	warned  sync.Map // path and key of values with a slip
}

func (o *options) newFile(params map[string]string, prefix string) (Provider, error) {
	allowed, err := parseAllowedPaths(params[allowedPathsParam], prefix+allowedPathsParam)
	if err != nil {
		return nil, err
	}
	ttl, err := o.fileTTL(params, prefix)
	return &fileProvider{allowed: allowed, logger: o.logger, ttl: ttl}, err
}

const refreshParam = "refresh.interval.ms"

// fileTTL returns the time after which a provider's files are read again.
func (o *options) fileTTL(params map[string]string, prefix string) (time.Duration, error) {
	ttl := o.refresh
	if text, ok := params[refreshParam]; ok {
		ms, err := strconv.ParseUint(strings.TrimSpace(text), 10, 31)
		if err != nil {
			return 0, connectors.ConfigError("Invalid value %s for configuration %s: it must be a number of "+
				"milliseconds, or 0", text, prefix+refreshParam)
		}
		ttl = time.Duration(ms) * time.Millisecond
	}
	if ttl == 0 {
		return NoTTL, nil
	}
	return ttl, nil
}

// checkConfined returns an error if the worker's settings do not let connectors read path.
func checkConfined(path string) error {
	if err := confine.Check(path, confine.Read); err != nil {
		return connectors.ConfigError("%w", err)
	}
	return nil
}

// Get implements [Provider]. Kafka answers with the text below alone and logs
// the cause, so that is what happens here.
func (p *fileProvider) Get(_ context.Context, path string, keys []string) (map[string]string, time.Duration, error) {
	if path == "" {
		return nil, NoTTL, nil
	}
	if err := checkConfined(path); err != nil {
		return nil, NoTTL, err
	}
	unreadable := func(err error) error {
		p.logger.Error("Could not read properties from file "+path, "err", err)
		return connectors.ConfigError("Could not read properties from file %s", path)
	}
	f, ok, err := p.allowed.open(path)
	if !ok {
		p.logger.Warn("The path " + path + " is not allowed to be accessed")
		return nil, NoTTL, nil
	}
	if err != nil {
		return nil, NoTTL, unreadable(err)
	}
	defer func() { _ = f.Close() }()
	text, err := confine.ReadLimited(f)
	if err != nil {
		return nil, NoTTL, unreadable(err)
	}
	props, err := properties.Parse(bytes.NewReader(text))
	if err != nil {
		return nil, NoTTL, unreadable(err)
	}
	values := map[string]string{}
	for _, key := range keys {
		v, ok := props.Get(key)
		if !ok {
			continue
		}
		values[key] = v
		if around := properties.Slip(v); around != "" {
			if _, told := p.warned.LoadOrStore([2]string{path, key}, true); !told {
				p.logger.Warn(fmt.Sprintf("%s (line %d of %s) %s", key, props.Line(key), path, around))
			}
		}
	}
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return values, NoTTL, nil // reading a pipe again would block
	}
	return values, p.ttl, nil
}

// directoryProvider is
// org.apache.kafka.common.config.provider.DirectoryConfigProvider: path is a
// directory, key a regular file in it, the value the whole file.
type directoryProvider struct {
	allowed allowedPaths
	logger  *slog.Logger
	ttl     time.Duration
}

func (o *options) newDirectory(params map[string]string, prefix string) (Provider, error) {
	allowed, err := parseAllowedPaths(params[allowedPathsParam], prefix+allowedPathsParam)
	if err != nil {
		return nil, err
	}
	ttl, err := o.fileTTL(params, prefix)
	return &directoryProvider{allowed, o.logger, ttl}, err
}

// Get implements [Provider]. A key is a name in the directory, never a path out
// of it.
func (p *directoryProvider) Get(_ context.Context, path string, keys []string) (map[string]string, time.Duration, error) {
	if path == "" {
		return nil, NoTTL, nil
	}
	if err := checkConfined(path); err != nil {
		return nil, NoTTL, err
	}
	dir, ok, err := p.allowed.open(path)
	if !ok {
		p.logger.Warn("The path " + path + " is not allowed to be accessed")
		return nil, NoTTL, nil
	}
	if err == nil {
		defer func() { _ = dir.Close() }()
	}
	if info, statErr := statOf(dir, err); statErr != nil || !info.IsDir() {
		p.logger.Warn("The path " + path + " is not a directory")
		return nil, NoTTL, nil
	}
	values := map[string]string{}
	for _, key := range keys {
		if key == "" || key == "." || key == ".." || strings.ContainsRune(key, filepath.Separator) {
			continue
		}
		full := filepath.Join(path, key)
		if err := checkConfined(full); err != nil {
			return nil, NoTTL, err
		}
		value, ok, err := p.read(full)
		if err != nil {
			p.logger.Error("Could not read file "+full+" for property "+key, "err", err)
			return nil, NoTTL, connectors.ConfigError("Could not read file %s for property %s", full, key)
		}
		if ok {
			values[key] = value
		}
	}
	return values, p.ttl, nil
}

// read returns the text of a regular file; ok is false for anything else, and
// for a link that leaves the allowed paths.
func (p *directoryProvider) read(path string) (value string, ok bool, err error) {
	regular, err := isRegular(path)
	if err != nil || !regular {
		return "", false, nil
	}
	f, ok, err := p.allowed.open(path)
	if !ok {
		p.logger.Warn("The path " + path + " is not allowed to be accessed")
		return "", false, nil
	}
	if err != nil {
		return "", false, err
	}
	defer func() { _ = f.Close() }()
	text, err := confine.ReadLimited(f)
	if err == nil {
		text, err = configtext.Decode(text)
	}
	return strings.ToValidUTF8(string(text), "\ufffd"), err == nil, err
}
