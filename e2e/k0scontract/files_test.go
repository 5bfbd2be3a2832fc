// SPDX-License-Identifier: Apache-2.0

//go:build k0scontract

package k0scontract

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// repository contains symlinks to the providers, because Go's test cache tracks only paths inside this module.
const repository = "../testdata/repository"

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return content
}

func readRepo(t *testing.T, path string) []byte {
	t.Helper()
	return readFile(t, filepath.Join(repository, path))
}

// goldenHosted returns the golden control planes for testedMinor, by directory name.
func goldenHosted(t *testing.T) map[string]*Hosted {
	t.Helper()
	files, err := GoldenFiles(repository)
	require.NoError(t, err)
	found := map[string]*Hosted{}
	for _, file := range files {
		if filepath.Base(file) != objectsFile {
			continue
		}
		dir := filepath.Dir(filepath.Join(repository, file))
		hosted, err := LoadHosted(dir)
		require.NoError(t, err, dir)
		if hosted != nil && hosted.Minor() == testedMinor {
			found[filepath.Base(dir)] = hosted
		}
	}
	require.NotEmpty(t, found)
	return found
}

// goldenWorkers returns the golden user data of workers, by directory name.
func goldenWorkers(t *testing.T) map[string]UserData {
	t.Helper()
	return goldenUserData(t, "worker")
}

// goldenControllers returns the golden user data of controllers for testedMinor.
func goldenControllers(t *testing.T) map[string]UserData {
	t.Helper()
	found := goldenUserData(t, "controller")
	maps.DeleteFunc(found, func(_ string, user UserData) bool {
		return user.Minor() != "" && user.Minor() != testedMinor
	})
	require.NotEmpty(t, found)
	return found
}

// goldenUserData returns the golden user data for a role, by directory name.
func goldenUserData(t *testing.T, role string) map[string]UserData {
	t.Helper()
	files, err := GoldenFiles(repository)
	require.NoError(t, err)
	found := map[string]UserData{}
	for _, file := range files {
		content := readRepo(t, file)
		if len(content) < len(cloudConfig) || string(content[:len(cloudConfig)]) != cloudConfig {
			continue
		}
		parsed, err := ParseUserData(content)
		require.NoError(t, err, file)
		if parsed.Role() == role {
			found[filepath.Base(filepath.Dir(file))] = parsed
		}
	}
	require.NotEmpty(t, found)
	return found
}
