# Workers for the cluster drystone, in its namespace. docs/operate/kubernetes.md has the steps.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: drystone-worker
  labels:
    app.kubernetes.io/name: drystone-worker
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: drystone-worker
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drystone-worker
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # More than --drain-timeout, --grace (3s) and 10s to return the jobs.
      terminationGracePeriodSeconds: 75
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: worker
          image: localhost/worker:VERSION
          # Without a shell, so that the worker gets the SIGTERM. It reaps orphans, as an init would.
          command: [drystone]
          args: [work, jobs, --concurrency=4, --drain-timeout=60s, --, /usr/local/bin/job]
          env:
            - name: DRYSTONE_ENDPOINTS
              value: drystone:12380
            - name: DRYSTONE_CA
              value: /etc/drystone/ca.pem
            - name: DRYSTONE_TOKEN
              valueFrom:
                secretKeyRef: {name: drystone-worker, key: token}
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: ca, mountPath: /etc/drystone, readOnly: true}
      volumes:
        - name: ca
          secret:
            secretName: drystone-worker
            items:
              - {key: ca.pem, path: ca.pem}
