package main

import (
	"context"
	"fmt"
	"slices"

	lifecycle "k8s.io/api/lifecycle/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	apply "k8s.io/client-go/applyconfigurations/lifecycle/v1alpha1"
	"k8s.io/client-go/kubernetes"
	typed "k8s.io/client-go/kubernetes/typed/lifecycle/v1alpha1"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	"k8s.io/client-go/util/retry"
)

const responderName = "db.acme.io/failover"

// respond takes one turn for the pod. It sends a heartbeat with an update, and completes with an
// apply, because client-go encodes the two differently.
func respond(ctx context.Context, client kubernetes.Interface, namespace, pod string) error {
	api := client.LifecycleV1alpha1()
	byLabel := func(options *metav1.ListOptions) { options.LabelSelector = responderName }
	source := cache.NewFilteredListWatchFromClient(api.RESTClient(), "evictions", namespace, byLabel)
	isTurn := func(event watch.Event) (bool, error) {
		eviction := event.Object.(*lifecycle.Eviction)
		return eviction.Spec.Target.Pod.Name == pod && isActive(eviction), nil
	}
	event, err := watchtools.UntilWithSync(ctx, source, &lifecycle.Eviction{}, nil, isTurn)
	if err != nil {
		return err
	}
	name := event.Object.(*lifecycle.Eviction).Name
	evictions := api.Evictions(namespace)
	err = retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		return sendHeartbeat(ctx, evictions, name)
	})
	if err != nil {
		return fmt.Errorf("send a heartbeat: %w", err)
	}
	report := apply.ResponderStatus().WithName(responderName).WithCompletionTime(metav1.Now())
	completed := apply.Eviction(name, namespace).WithStatus(apply.EvictionStatus().WithResponders(report))
	_, err = evictions.ApplyStatus(ctx, completed, metav1.ApplyOptions{FieldManager: responderName})
	return err
}

func isActive(eviction *lifecycle.Eviction) bool {
	return slices.ContainsFunc(eviction.Status.TargetResponders, func(each lifecycle.TargetResponder) bool {
		return each.Name == responderName && each.State == lifecycle.ResponderStateActive
	})
}

func sendHeartbeat(ctx context.Context, evictions typed.EvictionInterface, name string) error {
	eviction, err := evictions.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	now := metav1.Now()
	for index, each := range eviction.Status.Responders {
		if each.Name == responderName {
			eviction.Status.Responders[index].HeartbeatTime = &now
		}
	}
	_, err = evictions.UpdateStatus(ctx, eviction, metav1.UpdateOptions{})
	return err
}
