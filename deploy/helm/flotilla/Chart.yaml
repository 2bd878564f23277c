apiVersion: v2
name: flotilla
description: Kafka-class event streaming on Raft
type: application
# scripts/release.ts sets these.
version: 0.1.0
appVersion: 0.1.0
# The chart needs the StatefulSet's spec.ordinals and the label apps.kubernetes.io/pod-index.
kubeVersion: ">=1.28.0-0"
