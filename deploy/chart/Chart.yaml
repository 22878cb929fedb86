apiVersion: v2
name: drystone
description: A fault-tolerant, replicated store of stacks, keys and decisions
version: 0.1.0
kubeVersion: ">=1.31.0-0"
