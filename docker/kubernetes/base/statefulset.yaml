apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cartwheel
spec:
  serviceName: cartwheel-nodes
  replicas: 5
  ordinals: {start: 1} # pod cartwheel-1 is node n1
  podManagementPolicy: Parallel
  # Before an update restarts the next node, the others must have resolved this one's new address.
  # The cluster's DNS may answer with the old one for 30 seconds.
  minReadySeconds: 35
  template:
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: cartwheel}
      containers:
        - name: store
          image: cartwheel-store:dev
          imagePullPolicy: IfNotPresent
          args: ["--id=n$(INDEX)", "--data=/data/store", "--debug-listen=:9090"]
          env:
            - name: INDEX
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            # The kubelet probes the metrics port, which has no authentication. Without TLS, port
            # 7070 has none either. network-policy.yaml limits who reaches them.
            - {name: CARTWHEELD_ALLOW_UNAUTHENTICATED, value: "true"}
            - name: CARTWHEELD_MEMBERS
              value: "n1=cartwheel-1.cartwheel-nodes:7070,n2=cartwheel-2.cartwheel-nodes:7070,\
                n3=cartwheel-3.cartwheel-nodes:7070,n4=cartwheel-4.cartwheel-nodes:7070,\
                n5=cartwheel-5.cartwheel-nodes:7070"
          ports:
            - {name: grpc, containerPort: 7070}
            - {name: metrics, containerPort: 9090}
          startupProbe: # a large log takes a while to replay
            tcpSocket: {port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet: {port: metrics, path: /healthz}
            periodSeconds: 2
          livenessProbe: # not /healthz: a node that is drained or has a full disk still serves reads
            httpGet: {port: metrics, path: /metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # The service stops sending clients here. Then SIGTERM drains the requests in flight.
            preStop:
              sleep: {seconds: 3}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
