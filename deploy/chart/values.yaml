# docs/operate/kubernetes.md has the procedures, for a release with the name drystone. A release
# with the name jobs has the objects jobs-drystone. Each object names its namespace, so give
# `helm template` the flag -n. `helm uninstall` keeps the volumes and the generated Secrets.

image: localhost/drystone:latest
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The number of nodes: three or more, or 0 to stop the cluster.
# Before you lower it, remove the last nodes with `drystone member remove`.
replicas: 3
# The pods that form a new cluster. All others join it. Only a recovery may need another list.
founders: [0, 1, 2]
# Keeps the cluster version from rising, so that `helm rollback` stays possible.
holdUpgrades: false
# A pod that is told to stop serves until a majority is available without it, for this long at most.
stopWaitMinutes: 2
# With OnDelete, an upgrade restarts no pod: you delete the pods yourself.
updateStrategy: RollingUpdate

# A new cluster limits its data to a quarter of the memory limit.
# There is no CPU limit, because throttling delays heartbeats.
resources:
  requests:
    cpu: 500m
    memory: 2Gi
  limits:
    memory: 2Gi

# The volume of each pod. An empty class is the default class.
storage:
  size: 10Gi
  class: ""
# The continuous backup, on a second volume of each pod.
backup:
  enabled: false
  size: 50Gi
  class: ""

# The Redis port, 6379.
redis:
  enabled: false

# A Secret with the files of `drystone cert init`: ca.pem, ca.key and tokens. Without it,
# `helm install` generates them. `helm template` and Argo CD generate nothing, so they need it.
existingSecret: ""

# Objects for the Prometheus Operator.
serviceMonitor:
  enabled: false
  # The alerts cover all releases, so turn them off in all but one.
  alerts: true
  labels: {}
  # With existingSecret: a Secret whose key "metrics" has a token of that role.
  tokenSecret: ""

# Further flags of `drystone serve`, such as --hostname=drystone.example.com.
extraArgs: []
# Further volumes of the pods, such as a certificate from cert-manager for --tls-cert.
extraVolumes: []
extraVolumeMounts: []
clusterDomain: cluster.local

# The pods are spread over the machines where possible. If this is true, two pods never share a
# machine, so the cluster needs as many machines as replicas.
separateMachines: false
affinity: {}
# These replace the chart's own spread.
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
# Where the platform assigns users, as OpenShift does, set the three IDs to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
