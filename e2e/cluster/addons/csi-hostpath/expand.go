package main

import (
	"context"
	"fmt"
	"log"
	"time"

	v1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
)

// expand does the work of the csi-resizer sidecar. When a claim asks for more than it has, it raises the capacity of the volume and hands the claim over to
// the kubelet, which calls NodeExpandVolume at the next sync of the pod and completes the claim's status.
func expand(ctx context.Context, kube kubernetes.Interface, driver string) {
	look := func(o any) {
		claim := o.(*v1.PersistentVolumeClaim)
		if claim.Annotations["volume.kubernetes.io/storage-provisioner"] != driver || claim.Status.Phase != v1.ClaimBound ||
			len(claim.Status.AllocatedResourceStatuses) > 0 || claim.Spec.Resources.Requests.Storage().Cmp(*claim.Status.Capacity.Storage()) <= 0 {
			return
		}
		if err := handToKubelet(ctx, kube, claim.DeepCopy()); err != nil {
			log.Printf("expand %s/%s: %v", claim.Namespace, claim.Name, err) // tried again at the next resync
		}
	}
	factory := informers.NewSharedInformerFactory(kube, 5*time.Second)
	_, err := factory.Core().V1().PersistentVolumeClaims().Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: look, UpdateFunc: func(_, o any) { look(o) },
	})
	if err != nil {
		log.Fatal(err)
	}
	factory.Start(ctx.Done())
	<-ctx.Done()
}

func handToKubelet(ctx context.Context, kube kubernetes.Interface, claim *v1.PersistentVolumeClaim) error {
	size := claim.Spec.Resources.Requests.Storage()
	patch := fmt.Appendf(nil, `{"spec":{"capacity":{"storage":%q}}}`, size.String())
	if _, err := kube.CoreV1().PersistentVolumes().Patch(ctx, claim.Spec.VolumeName, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		return err
	}
	claim.Status.AllocatedResources = v1.ResourceList{v1.ResourceStorage: *size}
	claim.Status.AllocatedResourceStatuses = map[v1.ResourceName]v1.ClaimResourceStatus{v1.ResourceStorage: v1.PersistentVolumeClaimNodeResizePending}
	claim.Status.Conditions = []v1.PersistentVolumeClaimCondition{
		{Type: v1.PersistentVolumeClaimFileSystemResizePending, Status: v1.ConditionTrue, LastTransitionTime: metav1.Now()},
	}
	_, err := kube.CoreV1().PersistentVolumeClaims(claim.Namespace).UpdateStatus(ctx, claim, metav1.UpdateOptions{})
	return err
}
