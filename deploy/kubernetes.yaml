# A cluster of three nodes, in any namespace. docs/operate/kubernetes.md has the steps.
# It needs the Secret drystone-certs with the files from "drystone cert init", and your image.
# For the Redis port, enable the four list items that begin with "#-". For a continuous backup,
# enable the lines that begin with "#backup".
#
# Generated from deploy/chart by: go test ./test/deploy -run Generated -update

# Draining machines and evicting pods must leave a majority running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: drystone
  labels:
    app.kubernetes.io/name: drystone
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: drystone
---
# The pods' DNS names. A node is ready only after it has reached the others, so the names must
# resolve before that.
apiVersion: v1
kind: Service
metadata:
  name: drystone-peers
  labels:
    app.kubernetes.io/name: drystone
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: drystone
  ports:
    - {name: peer, port: 12379, targetPort: peer}
    - {name: https, port: 12380, targetPort: https}
    #- {name: redis, port: 6379, targetPort: redis}
---
# The address for clients. It leads to ready nodes only.
apiVersion: v1
kind: Service
metadata:
  name: drystone
  labels:
    app.kubernetes.io/name: drystone
spec:
  selector:
    app.kubernetes.io/name: drystone
  ports:
    - {name: https, port: 12380, targetPort: https}
    #- {name: redis, port: 6379, targetPort: redis}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: drystone
  labels:
    app.kubernetes.io/name: drystone
spec:
  # Further pods join by themselves. Before you lower the number, remove their members.
  replicas: 3
  serviceName: drystone-peers
  # No node becomes ready alone, so all must start together, also after all have stopped.
  podManagementPolicy: Parallel
  # An update may delete a second pod while one is down, and it ignores the PodDisruptionBudget.
  # DRYSTONE_STOP_WAIT keeps the majority then.
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: drystone
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drystone
    spec:
      automountServiceAccountToken: false
      # The Service would add variables such as DRYSTONE_PORT, which look like settings.
      enableServiceLinks: false
      # Longer than DRYSTONE_STOP_WAIT.
      terminationGracePeriodSeconds: 150
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/name: drystone
            topologyKey: kubernetes.io/hostname
      topologySpreadConstraints:
        # A hard rule would strand the pods whose volumes are bound to one machine, once there is a second.
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector: {matchLabels: {app.kubernetes.io/name: drystone}}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app.kubernetes.io/name: drystone}}
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: drystone
          image: localhost/drystone:VERSION
          args:
            - serve
            # The pods in --cluster are the founders, nodes 1 to 3. The others join under their names.
            - --id=auto
            - --name=$(POD_NAME)
            - --cluster=drystone-0.drystone-peers.$(POD_NAMESPACE).svc:12379,drystone-1.drystone-peers.$(POD_NAMESPACE).svc:12379,drystone-2.drystone-peers.$(POD_NAMESPACE).svc:12379
            # After a restart, the pod's name may still resolve to its previous address.
            - --peer=0.0.0.0:12379
            - --http=0.0.0.0:12380
            #- --resp=0.0.0.0:6379
            - --certs=/etc/drystone/certs
            # Below the root of the volume, which belongs to root and may contain lost+found.
            - --dir=/var/lib/drystone/data
            #backup - --backup-to=/var/backups/drystone
            # The names of both Services, and of the pod. Add the name of an Ingress or load balancer.
            - --hostname=drystone
            - --hostname=drystone.$(POD_NAMESPACE)
            - --hostname=drystone.$(POD_NAMESPACE).svc
            - --hostname=drystone.$(POD_NAMESPACE).svc.cluster.local
            - --hostname=drystone-peers
            - --hostname=drystone-peers.$(POD_NAMESPACE)
            - --hostname=drystone-peers.$(POD_NAMESPACE).svc
            - --hostname=drystone-peers.$(POD_NAMESPACE).svc.cluster.local
            - --hostname=$(POD_NAME).drystone-peers
            - --hostname=$(POD_NAME).drystone-peers.$(POD_NAMESPACE)
            - --hostname=$(POD_NAME).drystone-peers.$(POD_NAMESPACE).svc
            - --hostname=$(POD_NAME).drystone-peers.$(POD_NAMESPACE).svc.cluster.local
            - --log-format=json
          # An older image ignores a variable that it lacks, but would not start with the flag.
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # At a stop, a voter serves until a majority is available without it, for this long at most.
            - name: DRYSTONE_STOP_WAIT
              value: 2m
          ports:
            - {name: peer, containerPort: 12379}
            - {name: https, containerPort: 12380}
            #- {name: redis, containerPort: 6379}
          # /livez responds while the node loads its data or repairs itself, and without a leader.
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /livez}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /readyz}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # A new cluster limits its data to a quarter of the memory limit.
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: data, mountPath: /var/lib/drystone}
            #backup - {name: backup, mountPath: /var/backups/drystone}
            # Without subPath, so that changes of the Secret reach the running node.
            - {name: certs, mountPath: /etc/drystone/certs, readOnly: true}
      volumes:
        - name: certs
          secret:
            # It has the files of `drystone cert init`. Only `helm install` generates it.
            secretName: drystone-certs
            # Readable by fsGroup. A node refuses a key that all users can read, as by default.
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
    #backup - metadata: {name: backup}
    #backup   spec:
    #backup     accessModes: [ReadWriteOnce]
    #backup     resources:
    #backup       requests:
    #backup         storage: 50Gi
