// SPDX-License-Identifier: Apache-2.0

package dist

import (
	"fmt"
	"strings"
)

// InPlaceComponents is the release asset with the extension that updates workers in place.
const InPlaceComponents = "in-place-components.yaml"

// inPlaceValue is the chart value that installs the extension.
const inPlaceValue = "inPlaceUpdates"

// addInPlace adds the template of the extension. It shares the manager's values, except for the flags.
func (c Chart) addInPlace(p Provider, manifests Manifests) error {
	objects, err := Parse(manifests.InPlace)
	if err != nil || len(objects) == 0 {
		return err
	}
	var text strings.Builder
	for _, object := range objects {
		template, err := newTemplate(p, manifests.Version, object)
		if err != nil {
			return fmt.Errorf("writing template of the in-place extension: %w", err)
		}
		text.WriteString(strings.ReplaceAll(template, ".Values.extraArgs", ".Values."+inPlaceValue+".extraArgs"))
	}
	c.addOptional(inPlaceValue, text.String())
	return nil
}

func inPlaceSchema() map[string]any {
	return described("Installs the extension that updates workers in place. Requires cert-manager and the Cluster API "+
		"feature gates RuntimeSDK and InPlaceUpdates.", object(map[string]any{
		"enabled":   ofType("boolean"),
		"extraArgs": described("Additional flags of the extension.", arrayOf(ofType("string"))),
	}))
}
