apiVersion: v2
name: stateful-guardian
description: Runs your own commands at the right moments in the life of a StatefulSet
type: application
version: 0.5.0
appVersion: 0.5.0
# ValidatingAdmissionPolicy, in its stable version.
kubeVersion: ">=1.30.0-0"
