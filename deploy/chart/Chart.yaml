apiVersion: v2
name: drystone
description: A fault-tolerant, replicated store of stacks, keys and decisions
# The release that will ship this chart. Flux and chart repositories notice a change only by it.
version: 0.14.0
kubeVersion: ">=1.31.0-0"
