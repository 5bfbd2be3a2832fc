// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/convert"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
)

const usage = `k0smotron-migrate migrates from k0sproject's k0smotron.

  k0smotron-migrate convert [FILE...]                     Print converted manifests. Reads standard input by default.
  k0smotron-migrate plan --components FILE,...            List the steps, downtime and blockers. Changes nothing.
  k0smotron-migrate apply --components FILE,... --dir DIR Migrate all clusters, or resume a migration.
  k0smotron-migrate rollback --dir DIR                    Revert a migration.

Add --help to a command for its flags.`

// Streams are the standard streams of the command.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// Run runs the command with the arguments that follow its name.
func Run(ctx context.Context, args []string, streams Streams) error {
	if len(args) == 0 {
		return fmt.Errorf("a command is required\n\n%s", usage)
	}
	flags := pflag.NewFlagSet(planner.Command+" "+args[0], pflag.ContinueOnError)
	flags.SetOutput(streams.Err)
	var run func(context.Context) error
	switch args[0] {
	case "convert":
		flags.Usage = func() { _, _ = fmt.Fprintln(streams.Err, usage) }
		run = func(context.Context) error { return convertFiles(flags.Args(), streams) }
	case "plan", "apply", "rollback":
		run = clusterCommand(args[0], flags, streams.Out)
	case "help", "-h", "--help":
		_, err := fmt.Fprintln(streams.Out, usage)
		return err
	default:
		return fmt.Errorf("unknown command %q\n\n%s", args[0], usage)
	}
	switch err := flags.Parse(args[1:]); {
	case errors.Is(err, pflag.ErrHelp):
		return nil
	case err != nil:
		return err
	}
	return run(ctx)
}

func clusterCommand(name string, flags *pflag.FlagSet, out io.Writer) func(context.Context) error {
	m := &Migration{Out: out, Interval: 500 * time.Millisecond}
	rules, overrides := clientcmd.NewDefaultClientConfigLoadingRules(), &clientcmd.ConfigOverrides{}
	flags.StringVar(&rules.ExplicitPath, "kubeconfig", "", "Kubeconfig of the management cluster. Defaults to kubectl's.")
	flags.StringVar(&overrides.CurrentContext, "context", "", "Context in the kubeconfig.")
	var files, discard []string
	if name == "rollback" {
		flags.StringSliceVar(&discard, "discard-writes", nil, "Clusters (namespace/name) that may lose their new writes.")
	} else {
		flags.StringSliceVar(&files, "components", nil, "Files with the output of clusterctl generate provider.")
	}
	if name == "apply" {
		flags.StringSliceVar(&m.Skip, "skip", nil, "Clusters (namespace/name) to leave unfinished in this run.")
	}
	if name != "plan" {
		flags.StringVar(&m.Dir, "dir", "", "Directory for the backup, which contains private keys, and the progress.")
		flags.DurationVar(&m.Timeout, "timeout", 10*time.Minute, "Time limit for each wait.")
	}
	return func(ctx context.Context) error {
		switch {
		case flags.NArg() > 0:
			return fmt.Errorf("unexpected argument %q; separate the values of a flag with commas", flags.Arg(0))
		case name != "plan" && m.Dir == "":
			return errors.New("--dir is required")
		}
		components, err := ReadComponents(files...)
		if err == nil {
			err = m.connect(clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, overrides))
		}
		switch {
		case err != nil:
			return err
		case name == "plan":
			return m.Plan(ctx, components)
		case name == "apply":
			return m.Apply(ctx, components)
		}
		return m.Rollback(ctx, discard)
	}
}

func (m *Migration) connect(kubeconfig clientcmd.ClientConfig) error {
	config, err := kubeconfig.ClientConfig()
	if err != nil {
		return err
	}
	// Requests are sequential, so they need no rate limit.
	config.QPS, config.Timeout, config.UserAgent, config.WarningHandler = -1, time.Minute, planner.Command, rest.NoWarnings{}
	core, err := corev1client.NewForConfig(config)
	if err != nil {
		return err
	}
	m.Logs = func(ctx context.Context, pod *corev1.Pod, container string) ([]byte, error) {
		options := &corev1.PodLogOptions{Container: container, LimitBytes: new(int64(1 << 20))}
		return core.Pods(pod.Namespace).GetLogs(pod.Name, options).DoRaw(ctx)
	}
	m.printf("Using the management cluster at %s\n", config.Host)
	m.Client, err = client.New(config, client.Options{})
	return err
}

// ReadComponents reads the objects in YAML files.
func ReadComponents(files ...string) (planner.Objects, error) {
	var objects planner.Objects
	for _, file := range files {
		text, err := os.ReadFile(file) //nolint:gosec // The user chooses the files.
		if err != nil {
			return nil, err
		}
		found, err := parse(text)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", file, err)
		}
		for _, manager := range found.Of(planner.Deployment) {
			if strings.Contains(fmt.Sprint(manager.Object), "${") {
				return nil, fmt.Errorf("%s contains variables; create it with clusterctl generate provider", file)
			}
		}
		objects = append(objects, found...)
	}
	return objects, nil
}

func parse(text []byte) (planner.Objects, error) {
	var objects planner.Objects
	for decoder := yaml.NewYAMLToJSONDecoder(bytes.NewReader(text)); ; {
		document, object := runtime.RawExtension{}, &unstructured.Unstructured{}
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return objects, nil
		case err != nil:
			return nil, err
		case len(document.Raw) == 0:
			continue
		}
		if err := object.UnmarshalJSON(document.Raw); err != nil {
			return nil, err
		}
		objects = append(objects, object)
	}
}

// convertFiles converts the files as one stream, because objects in one file can refer to those in another.
func convertFiles(files []string, streams Streams) error {
	if len(files) == 0 {
		files = []string{"-"}
	}
	texts := make([][]byte, len(files))
	for i, file := range files {
		var err error
		if file == "-" {
			texts[i], err = io.ReadAll(streams.In)
		} else {
			texts[i], err = os.ReadFile(file) //nolint:gosec // The user chooses the files.
		}
		if err != nil {
			return err
		}
		if i < len(files)-1 && !bytes.HasSuffix(texts[i], []byte("\n")) {
			texts[i] = append(texts[i], '\n')
		}
	}
	converted, found, err := convert.Stream(bytes.Join(texts, []byte("---\n")))
	if err != nil {
		return err
	}
	_, err = streams.Out.Write(converted)
	findings := planner.Findings(found)
	for _, finding := range findings {
		_, _ = fmt.Fprintln(streams.Err, withSeverity(finding))
	}
	if err == nil && findings.Blocked() {
		err = errors.New("some settings were not converted; resolve the blockers before you apply the output")
	}
	return err
}

func withSeverity(finding convert.Finding) string {
	if finding.Blocker {
		return "Blocker: " + finding.String()
	}
	return "Warning: " + finding.String()
}
