package main

import (
	"context"
	"errors"
	"fmt"

	lifecycle "k8s.io/api/lifecycle/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	"k8s.io/client-go/util/retry"
)

const requesterName = "nodes.acme.io/drain"

// request creates a request for the pod, and prints the reason of the first outcome that it sees.
// It succeeds only if the pod was evicted.
func request(ctx context.Context, client kubernetes.Interface, namespace, name string) error {
	pod, err := client.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	api := client.LifecycleV1alpha1()
	created, err := api.EvictionRequests(namespace).Create(ctx, &lifecycle.EvictionRequest{
		ObjectMeta: metav1.ObjectMeta{GenerateName: name + "-"},
		Spec: lifecycle.EvictionRequestSpec{
			Requester: requesterName,
			Intent:    lifecycle.EvictionRequestIntentEviction,
			Target: lifecycle.EvictionRequestTarget{
				Pod: &lifecycle.EvictionRequestPodReference{Name: name, UID: pod.UID},
			},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		return fmt.Errorf("create the request: %w", err)
	}
	selector := fields.OneTermEqualSelector("metadata.name", created.Name)
	source := cache.NewListWatchFromClient(api.RESTClient(), "evictionrequests", namespace, selector)
	_, err = watchtools.UntilWithSync(ctx, source, &lifecycle.EvictionRequest{}, nil, printOutcome)
	return err
}

func printOutcome(event watch.Event) (bool, error) {
	for _, condition := range event.Object.(*lifecycle.EvictionRequest).Status.Conditions {
		if condition.Status != metav1.ConditionTrue {
			continue
		}
		switch condition.Type {
		case "TargetEvicted":
			fmt.Println(condition.Reason)
			return true, nil
		case "Failed":
			fmt.Println(condition.Reason)
			return false, fmt.Errorf("the request failed: %s", condition.Message)
		}
	}
	if event.Type == watch.Deleted {
		return false, errors.New("the request was deleted")
	}
	return false, nil
}

// withdraw withdraws this requester's requests for the pod, and leaves those of others.
func withdraw(ctx context.Context, client kubernetes.Interface, namespace, pod string) error {
	requests := client.LifecycleV1alpha1().EvictionRequests(namespace)
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		found, err := requests.List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		for _, each := range found.Items {
			if each.Spec.Requester != requesterName || each.Spec.Target.Pod.Name != pod {
				continue
			}
			each.Spec.Intent = lifecycle.EvictionRequestIntentWithdrawn
			if _, err := requests.Update(ctx, &each, metav1.UpdateOptions{}); err != nil {
				return fmt.Errorf("update the request: %w", err)
			}
		}
		return nil
	})
}
