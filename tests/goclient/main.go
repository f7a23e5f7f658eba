// Command goclient is a requester and a responder that use client-go's typed client.
//
// Usage: goclient [-json] request|withdraw|respond NAMESPACE POD. KUBECONFIG names the cluster.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
)

type command func(ctx context.Context, client kubernetes.Interface, namespace, pod string) error

var commands = map[string]command{"request": request, "withdraw": withdraw, "respond": respond}

func main() {
	useJSON := flag.Bool("json", false, "send JSON instead of client-go's default format")
	flag.Parse()
	if err := run(*useJSON, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(useJSON bool, arguments []string) error {
	if len(arguments) != 3 || commands[arguments[0]] == nil {
		return errors.New("usage: goclient [-json] request|withdraw|respond NAMESPACE POD")
	}
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		return err
	}
	if useJSON {
		config.ContentType = "application/json"
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	return commands[arguments[0]](context.Background(), client, arguments[1], arguments[2])
}
