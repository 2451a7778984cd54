package main

import (
	"os"
	"path"

	"sigs.k8s.io/sig-storage-lib-external-provisioner/v10/controller"
)

// shareFolder returns the folder of a volume whose StorageClass names its folders, as classes for NFS can. Like the drivers for NFS, this one accepts a
// folder that exists, and deletes it with any PVC that uses it. Each class has a share of its own, which every node can mount.
//
//	subDir: PATTERN    The pattern may contain ${pvc.metadata.name}, ${pvc.metadata.namespace} and ${pv.metadata.name}.
//	undivided: "true"  All volumes get one folder. No real driver has this parameter, so the guardian cannot tell that from the class.
func shareFolder(o controller.ProvisionOptions) (folder string, found bool) {
	pattern := o.StorageClass.Parameters["subDir"]
	if o.StorageClass.Parameters["undivided"] == "true" {
		pattern = "all"
	}
	values := map[string]string{"pvc.metadata.name": o.PVC.Name, "pvc.metadata.namespace": o.PVC.Namespace, "pv.metadata.name": o.PVName}
	name := os.Expand(pattern, func(variable string) string { return values[variable] })
	return path.Join("shares", o.StorageClass.Name, path.Join("/", name)), pattern != ""
}
