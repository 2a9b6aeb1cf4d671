// Does with a chart what "helm lint --strict" and "helm template" do, by Helm's own packages, and decodes what comes out with
// Kubernetes' own types, which know every field. The whole of Helm would take many minutes to build.
//
//	helm-chart CHART RELEASE NAMESPACE [--set NAME=VALUE | VALUES.yaml]...
//
// The manifests go to standard output, the notes to standard error.
package main

import (
	"fmt"
	"maps"
	"os"
	"strings"

	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"
	"helm.sh/helm/v3/pkg/lint"
	"helm.sh/helm/v3/pkg/lint/support"
	"helm.sh/helm/v3/pkg/releaseutil"
	"helm.sh/helm/v3/pkg/strvals"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/kubernetes/scheme"
)

const notes = "/templates/NOTES.txt"

func main() {
	if err := run(os.Args[1], os.Args[2], os.Args[3], os.Args[4:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(directory, release, namespace string, args []string) error {
	values, err := valuesOf(args)
	if err != nil {
		return err
	}
	chart, err := loader.Load(directory)
	if err != nil {
		return err
	}
	if err := chartutil.ProcessDependenciesWithMerge(chart, values); err != nil {
		return err
	}
	options := chartutil.ReleaseOptions{Name: release, Namespace: namespace, IsInstall: true, Revision: 1}
	all, err := chartutil.ToRenderValues(chart, values, options, chartutil.DefaultCapabilities)
	if err != nil {
		return err
	}
	files, err := engine.Render(chart, all)
	if err != nil {
		return err
	}
	for _, message := range lint.All(directory, values, namespace, true).Messages {
		if message.Severity > support.InfoSev {
			return message
		}
	}
	fmt.Fprint(os.Stderr, files[chart.Name()+notes])
	maps.DeleteFunc(files, func(name, _ string) bool { return strings.HasSuffix(name, notes) })
	_, manifests, err := releaseutil.SortManifests(files, nil, releaseutil.InstallOrder)
	if err != nil {
		return err
	}
	decoder := serializer.NewCodecFactory(scheme.Scheme, serializer.EnableStrict).UniversalDeserializer()
	for _, manifest := range manifests {
		_, _, err := decoder.Decode([]byte(manifest.Content), nil, nil)
		// Kinds of others, such as PodMonitor.
		if err != nil && !runtime.IsNotRegisteredError(err) {
			return fmt.Errorf("%s: %w in\n%s", manifest.Name, err, manifest.Content)
		}
		fmt.Printf("---\n%s\n", strings.TrimSpace(manifest.Content))
	}
	return nil
}

func valuesOf(args []string) (map[string]interface{}, error) {
	values := map[string]interface{}{}
	for i := 0; i < len(args); i++ {
		if args[i] != "--set" {
			file, err := chartutil.ReadValuesFile(args[i])
			if err != nil {
				return nil, err
			}
			values = chartutil.CoalesceTables(file.AsMap(), values)
			continue
		}
		i++
		if err := strvals.ParseInto(args[i], values); err != nil {
			return nil, fmt.Errorf("--set %s: %w", args[i], err)
		}
	}
	return values, nil
}
