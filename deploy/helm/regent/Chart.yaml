apiVersion: v2
name: regent
description: A key-value server with etcd's API that replaces lost members by itself
version: 0.4.0
appVersion: "0.4.0"
kubeVersion: ">=1.29.0-0"
