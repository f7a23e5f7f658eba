// Command aggregated is an API server without resources. It loads admission policies from the
// cluster, as every server does that uses the recommended options of k8s.io/apiserver.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	genericserver "k8s.io/apiserver/pkg/server"
	genericoptions "k8s.io/apiserver/pkg/server/options"
	"k8s.io/apiserver/pkg/util/compatibility"
	"k8s.io/component-base/cli"
)

func main() {
	options := genericoptions.NewRecommendedOptions("", nil)
	options.Etcd = nil // it stores nothing
	command := &cobra.Command{
		Use: "aggregated",
		RunE: func(*cobra.Command, []string) error {
			return serve(genericserver.SetupSignalContext(), options)
		},
	}
	options.AddFlags(command.Flags())
	os.Exit(cli.Run(command))
}

func serve(ctx context.Context, options *genericoptions.RecommendedOptions) error {
	if err := options.SecureServing.MaybeDefaultWithSelfSignedCerts("127.0.0.1", nil, nil); err != nil {
		return fmt.Errorf("create a certificate: %w", err)
	}
	config := genericserver.NewRecommendedConfig(serializer.NewCodecFactory(runtime.NewScheme()))
	config.EffectiveVersion = compatibility.DefaultBuildEffectiveVersion()
	if err := options.ApplyTo(config); err != nil {
		return fmt.Errorf("apply the options: %w", err)
	}
	server, err := config.Complete().New("aggregated", genericserver.NewEmptyDelegate())
	if err != nil {
		return fmt.Errorf("create the server: %w", err)
	}
	return server.PrepareRun().RunWithContext(ctx)
}
