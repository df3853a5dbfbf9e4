apiVersion: v2
name: nacos-core
description: Service discovery and configuration server for Nacos clients
type: application
version: 0.9.0
appVersion: "0.9.0"
kubeVersion: ">=1.25.0-0"
