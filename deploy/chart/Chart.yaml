apiVersion: v2
name: drystone
description: A fault-tolerant, replicated store of stacks and keys over HTTP, which also serves job queues and locks
# The release that will ship this chart. Flux and chart repositories notice a change only by it.
version: 0.16.0
kubeVersion: ">=1.31.0-0"
