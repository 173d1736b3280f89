apiVersion: v2
name: pgvigil
description: PostgreSQL with automatic failover and synchronous replication
type: application
version: 1.3.0
appVersion: 1.3.0
kubeVersion: ">=1.29.0-0"
keywords: [postgresql, high-availability, failover, etcd]
