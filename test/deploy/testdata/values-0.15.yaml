# A value other than the default for each value of the chart of release 0.15.
image: example.com/store:1
imagePullPolicy: Always
imagePullSecrets: [{name: pull}]
replicas: 5
founders: [2, 1, 0]
holdUpgrades: true
stopWaitMinutes: 7
updateStrategy: OnDelete
resources: {requests: {cpu: "2", memory: 3Gi}, limits: {memory: 3Gi}}
storage: {size: 11Gi, class: fast}
backup: {enabled: true, size: 51Gi, class: slow}
redis: {enabled: true}
existingSecret: own-certs
serviceMonitor: {enabled: true, alerts: false, labels: {team: shop}, tokenSecret: own-tokens}
extraArgs: [--hostname=store.example.com]
extraVolumes: [{name: web, secret: {secretName: web-tls}}]
extraVolumeMounts: [{name: web, mountPath: /etc/web, readOnly: true}]
clusterDomain: example.internal
separateMachines: true
affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: []}}
topologySpreadConstraints: [{topologyKey: rack, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway}]
nodeSelector: {disk: ssd}
tolerations: [{key: store, operator: Exists}]
priorityClassName: high
podAnnotations: {note: kept}
podLabels: {team: shop}
podSecurityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
