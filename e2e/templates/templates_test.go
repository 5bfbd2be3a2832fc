// SPDX-License-Identifier: Apache-2.0

//go:build templates

package templates_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const (
	hosted   = "controlplane-incluster"
	machines = "controlplane-machines"
)

func TestTemplates(t *testing.T) {
	capi := run(t, exec.Command(filepath.Join(root, ".github/tools/build"), "binaries", "capi:clusterctl,capi-manager"))
	environment := startManagementCluster(t, capi)

	for _, provider := range []string{hosted, machines} {
		files, err := filepath.Glob(filepath.Join(root, provider, "templates/*.yaml"))
		require.NoError(t, err)
		require.NotEmpty(t, files)
		for _, file := range files {
			t.Run(provider+"/"+filepath.Base(file), func(t *testing.T) {
				objects := render(t, capi, environment.Namespace(t), guideFor(file), readFile(t, file))
				require.NoError(t, validate(t, environment, objects))
			})
		}
	}

	// Each negative control breaks a valid template in a way that one of the checks must detect.
	for _, tc := range []struct{ name, provider, from, to, message string }{
		{"unknown field", hosted, "instanceType:", "typo: 1\n      instanceType:", `unknown field "spec.template.spec.typo"`},
		{"invalid value", machines, "loadBalancerType: nlb", "loadBalancerType: typo", `Unsupported value: "typo"`},
		{"Cluster API webhook", hosted, "      version: ${KUBERNETES_VERSION}", "      version: typo", "denied the request"},
		{"hosted webhook", hosted, "extensions:", "typo:", "denied the request"},
		{"Machines webhook", machines, "extensions:", "typo:", "denied the request"},
		{"missing object", machines, "}-control-plane", "}-typo", "does not contain AWSMachineTemplate"},
		{"chart values", hosted, "hostNetworking: true", "hostNetworking: [", "invalid values"},
		{"k0s", hosted, "mode: vxlan", "mode: typo", "k0s config validate"},
	} {
		t.Run("rejected/"+tc.name, func(t *testing.T) {
			if tc.name == "k0s" && os.Getenv("K0S_BINARY") == "" {
				t.Skip("K0S_BINARY is not set, so k0s does not validate the embedded configurations")
			}
			file := filepath.Join(root, tc.provider, "templates/cluster-template-aws.yaml")
			broken := strings.Replace(readFile(t, file), tc.from, tc.to, 1)
			objects := render(t, capi, environment.Namespace(t), guideFor(file), broken)
			require.ErrorContains(t, validate(t, environment, objects), tc.message)
		})
	}
}

// guideFor returns the path of the page that documents a template.
func guideFor(template string) string {
	name := strings.TrimPrefix(strings.TrimSuffix(filepath.Base(template), ".yaml"), "cluster-template-")
	if name == "standalone" || name == "production" {
		return filepath.Join(root, "docs/hosted", name+".md")
	}
	if strings.Contains(name, "docker") {
		return filepath.Join(root, "docs/quick-start.md")
	}
	return filepath.Join(root, "docs/providers", name+".md")
}

var (
	// assignment matches `export NAME=value` and `NAME=value clusterctl generate`.
	assignment   = regexp.MustCompile(`(?m)^export (\w+=.*)|^(\w+=\S+) clusterctl generate`)
	generateFlag = regexp.MustCompile(`--(kubernetes-version|(control-plane|worker)-machine-count)[= ][\w.+-]+`)
)

// render runs `clusterctl generate cluster` on a template with only the variables and flags that its guide shows.
func render(t *testing.T, capi, namespace, guide, template string) []*unstructured.Unstructured {
	t.Helper()
	page := readFile(t, guide)
	var script strings.Builder
	for _, match := range assignment.FindAllStringSubmatch(page, -1) {
		fmt.Fprintln(&script, "export", match[1]+match[2])
	}
	fmt.Fprintln(&script, "clusterctl generate cluster example --from - --target-namespace", namespace,
		strings.Join(generateFlag.FindAllString(page, -1), " "))

	shell := exec.Command("sh", "-euc", script.String())
	shell.Dir = "testdata"
	shell.Stdin = strings.NewReader(template)
	shell.Env = []string{
		"PATH=" + capi + ":" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "CLUSTERCTL_DISABLE_VERSIONCHECK=true",
	}
	objects, err := dist.Parse([]byte(run(t, shell) + "\n"))
	require.NoError(t, err)
	require.NotEmpty(t, objects)
	return objects
}

// validate creates the objects with strict field validation and checks the parts that the API server cannot check.
func validate(t *testing.T, environment *testenv.Environment, objects []*unstructured.Unstructured) error {
	t.Helper()
	var problems []error
	for _, object := range objects {
		problems = append(problems,
			environment.Client.Create(t.Context(), object.DeepCopy(), client.FieldValidation("Strict")))
		walk("", object.Object, func(key string, value map[string]any) {
			switch key {
			case "infrastructureRef", "controlPlaneRef", "configRef", "templateRef":
				problems = append(problems, validateReference(value, objects))
			case "k0s", "k0sConfig":
				problems = append(problems, validateK0sConfig(value))
			case "charts":
				problems = append(problems, validateChartValues(value))
			}
		})
	}
	return errors.Join(problems...)
}

// walk visits every map in a decoded document. List items are visited with the key of their list.
func walk(key string, value any, visit func(key string, value map[string]any)) {
	switch value := value.(type) {
	case map[string]any:
		visit(key, value)
		for name, child := range value {
			walk(name, child, visit)
		}
	case []any:
		for _, item := range value {
			walk(key, item, visit)
		}
	}
}

func validateReference(reference map[string]any, objects []*unstructured.Unstructured) error {
	if slices.ContainsFunc(objects, func(object *unstructured.Unstructured) bool {
		return object.GetKind() == reference["kind"] && object.GetName() == reference["name"]
	}) {
		return nil
	}
	return fmt.Errorf("the template does not contain %s %s", reference["kind"], reference["name"])
}

// validateChartValues parses the values of a Helm chart. k0s only logs a warning if they are not valid YAML.
func validateChartValues(chart map[string]any) error {
	values, _ := chart["values"].(string)
	if err := yaml.UnmarshalStrict([]byte(values), &map[string]any{}); err != nil {
		return fmt.Errorf("chart %s has invalid values: %w", chart["name"], err)
	}
	return nil
}

// validateK0sConfig runs `k0s config validate` if K0S_BINARY is set.
func validateK0sConfig(embedded map[string]any) error {
	k0s := os.Getenv("K0S_BINARY")
	if k0s == "" {
		return nil
	}
	config := map[string]any{"apiVersion": "k0s.k0sproject.io/v1beta1", "kind": "ClusterConfig"}
	maps.Copy(config, embedded)
	text, err := yaml.Marshal(config)
	if err != nil {
		return err
	}
	command := exec.Command(k0s, "config", "validate", "--config=-")
	command.Stdin = bytes.NewReader(text)
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("k0s config validate: %w: %s", err, output)
	}
	return nil
}
