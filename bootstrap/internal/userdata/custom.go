// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	goyaml "go.yaml.in/yaml/v3"

	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
)

// maxCustomSize limits the memory used to parse a custom cloud-config, in bytes of input.
const maxCustomSize = 256 << 10

var (
	requiresMIME = regexp.MustCompile(
		`^(?i:#include|#part-handler|#cloud-boothook|#cloud-config-(archive|jsonp)|content-type:|mime-version:)`)
	validPath        = regexp.MustCompile(`^[^\x00-\x1f]+$`)
	validPermissions = regexp.MustCompile(`^0?[0-7]{3,4}$`)
	validOwner       = regexp.MustCompile(`^[\w.:-]*$`)
)

// customData is the content of spec.provisioner.customUserDataRef.
type customData struct {
	// files are installed together with spec.files.
	files []bootstrapdata.File
	// modules is the part of a cloud-config that requires cloud-init.
	modules     *goyaml.Node
	expressions expressions
}

// parseCustom accepts a script or a cloud-config, with or without its header line.
func parseCustom(text string) (customData, error) {
	text, masked, err := maskExpressions(text)
	if err != nil {
		return customData{}, err
	}
	custom := customData{modules: mapping(), expressions: masked}
	switch {
	case strings.HasPrefix(text, "#!"):
		custom.files = bootstrapdata.CustomScriptFiles(asInstanceData(text))
		return custom, nil
	case requiresMIME.MatchString(text):
		return custom, fmt.Errorf("user data that starts with %q is not supported: use a cloud-config, a script, "+
			"or spec.bootCommands", requiresMIME.FindString(text))
	case len(text) > maxCustomSize:
		return custom, fmt.Errorf("the cloud-config exceeds %d KiB: move large files to spec.files", maxCustomSize>>10)
	}
	if custom.modules, err = parseMapping(text); err != nil {
		return custom, fmt.Errorf("must be a cloud-config or a script that starts with #!: %w", err)
	}
	if err := custom.extractCommands(); err != nil {
		return custom, err
	}
	err = custom.extractFiles()
	return custom, err
}

// extractCommands converts runcmd to one script, as cloud-init does, so that it runs once on every provider.
func (c *customData) extractCommands() error {
	commands := removeKey(c.modules, "runcmd")
	if commands == nil {
		return nil
	}
	if commands.Kind != goyaml.SequenceNode {
		return errors.New("runcmd must be a list")
	}
	lines := []string{"#!/bin/sh"}
	for i, command := range commands.Content {
		if command.Kind == goyaml.ScalarNode {
			lines = append(lines, command.Value)
			continue
		}
		var words []string
		if err := command.Decode(&words); err != nil {
			return fmt.Errorf("runcmd[%d] must be a string or a list of strings: quote commands that contain a colon", i)
		}
		for j, word := range words {
			words[j] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		lines = append(lines, strings.Join(words, " "))
	}
	c.files = bootstrapdata.CustomScriptFiles(strings.Join(lines, "\n") + "\n")
	return nil
}

// customFile is an entry of write_files.
type customFile struct {
	Path, Content, Encoding, Owner, Permissions string
	Append                                      bool
	Source                                      goyaml.Node
}

// extractFiles stages write_files, unless the cloud-config requires cloud-init anyway: other modules may depend on files
// that cloud-init writes early.
func (c *customData) extractFiles() error {
	list := valueOf(c.modules, "write_files")
	if list == nil {
		return nil
	}
	var entries []customFile
	if err := list.Decode(&entries); err != nil {
		return fmt.Errorf("write_files (line %d) must be a list of files with path and content", list.Line)
	}
	if len(c.modules.Content) > 2 || slices.ContainsFunc(entries, func(f customFile) bool { return !f.Source.IsZero() }) {
		return nil
	}
	removeKey(c.modules, "write_files")
	for i, entry := range entries {
		file, err := entry.decode()
		if err != nil {
			return fmt.Errorf("write_files[%d].%w", i, err)
		}
		c.files = append(c.files, file)
	}
	return nil
}

func (f customFile) decode() (bootstrapdata.File, error) {
	file := bootstrapdata.File{
		Path: path.Join("/", f.Path), Content: []byte(f.Content), Owner: f.Owner, Append: f.Append,
		Permissions: cmp.Or(strings.TrimPrefix(f.Permissions, "0o"), "0644"),
	}
	switch {
	case !validPath.MatchString(f.Path):
		return file, fmt.Errorf("path: %.64q must not be empty or contain control characters", f.Path)
	case !validPermissions.MatchString(file.Permissions):
		return file, fmt.Errorf("permissions: %.64q must be octal, such as 0640", f.Permissions)
	case !validOwner.MatchString(f.Owner):
		return file, fmt.Errorf("owner: %.64q must be user or user:group", f.Owner)
	}
	for encoding := range strings.SplitSeq(strings.ToLower(f.Encoding), "+") {
		switch encoding {
		case "", "text/plain":
		case "gz", "gzip":
			file.Gzipped = true
		case "b64", "base64":
			content, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(f.Content), ""))
			if err != nil {
				return file, fmt.Errorf("content: %w", err)
			}
			file.Content = content
		default:
			return file, fmt.Errorf("encoding: %.64q must be base64, gzip or gzip+base64", f.Encoding)
		}
	}
	return file, nil
}
