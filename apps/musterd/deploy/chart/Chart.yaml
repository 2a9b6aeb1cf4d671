apiVersion: v2
name: muster
description: A service registry with a console, which speaks HTTP and etcd v3
type: application
version: 1.0.0-rc.4
appVersion: 1.0.0-rc.4
kubeVersion: ">=1.25.0-0"
keywords: [etcd, service-discovery, service-registry]
