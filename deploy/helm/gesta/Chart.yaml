apiVersion: v2
name: gesta
description: A replicated cluster of Gesta, an event-sourcing database
type: application
version: 0.8.0
appVersion: "v0.8.0"
kubeVersion: ">=1.30.0-0"
home: https://github.com/gesta-db/gesta
sources:
  - https://github.com/gesta-db/gesta
keywords: [database, event sourcing, event store, raft]
