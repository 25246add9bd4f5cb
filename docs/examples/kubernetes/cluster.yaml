# Three nodes with TLS, two agents that send the load, and a runner that deletes the pod of a node
# while it measures. Replace `localhost/ringbench:latest` with your build of the Containerfile:
#
#   ringbench certs cluster --nodes node-0,node-1,node-2,agent-0,agent-1 \
#     --clients load,runner:admin --ca-key ca-key.pem
#   kubectl create secret generic ringbench-certs --from-file certs
#   kubectl apply -f cluster.yaml
#   kubectl wait pod/runner --for condition=Ready --timeout 10m
#   kubectl cp runner:results results
#
# The report is results/report.html, and results/exit-code has the runner's exit code. `kubectl logs
# -f runner` shows the progress. To measure again, delete the pod `runner`, and apply this file.
#
# The key of the authority stays on your machine, but every pod can read all other keys: use a
# namespace of its own.
apiVersion: v1
kind: ConfigMap
metadata: { name: ringbench }
data:
  node.yaml: |
    listen: 0.0.0.0:7101
    readiness: 0.0.0.0:7102
    dir: /data/node
    tls: {ca: /certs/ca.pem}
    nodes:
      - {id: node-0, address: "node-0.node:7101"}
      - {id: node-1, address: "node-1.node:7101"}
      - {id: node-2, address: "node-2.node:7101"}
    keyspaces:
      - {name: data, replicas: {dc1: 3}}
  experiment.yaml: |
    title: Three nodes on Kubernetes, one of them deleted
    target: remote
    addresses: ["node-0.node:7101", "node-1.node:7101", "node-2.node:7101"]
    workload: {name: workloada, records: 2k, time: 30s}
    load: {clients: 16, rate: 500}
    faults:
      - {kind: command, run: [kubectl, delete, pod, node-1, --wait=false], at: 10s}
---
# Gives each pod a stable name, such as node-0.node. A node that is not in the ring is not ready,
# but the others must reach it to add it, so the names of all pods are published
# (https://kubernetes.io/docs/concepts/services-networking/dns-pod-service/).
apiVersion: v1
kind: Service
metadata: { name: node }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: ringbench-node }
---
# A fourth replica needs a certificate for node-3 in the secret. It is ready only after
# `kubectl exec runner -- sh -c 'ringbench cluster join node-3 --tls $TLS'`.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: node }
spec:
  serviceName: node
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: ringbench-node } }
  template:
    metadata: { labels: { app: ringbench-node } }
    spec:
      automountServiceAccountToken: false
      # Nodes on one machine would compete for its cores and its disk.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: ringbench-node } }
      containers:
        - name: node
          image: localhost/ringbench:latest
          imagePullPolicy: IfNotPresent
          resources: { requests: { memory: 1Gi }, limits: { memory: 1Gi } }
          args: [node, --config, /config/node.yaml]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: RINGBENCH_NODE_ID, value: $(POD) }
            - { name: RINGBENCH_NODE_ADVERTISE, value: "$(POD).node:7101" }
            - { name: RINGBENCH_NODE_TLS_CERT, value: /certs/$(POD).pem }
            - { name: RINGBENCH_NODE_TLS_KEY, value: /certs/$(POD)-key.pem }
          readinessProbe: { httpGet: { path: /ready, port: 7102 }, periodSeconds: 2 }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: certs, mountPath: /certs }
            - { name: config, mountPath: /config }
      volumes:
        - { name: certs, secret: { secretName: ringbench-certs } }
        - { name: config, configMap: { name: ringbench } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: v1
kind: Service
metadata: { name: agent }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: ringbench-agent }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: agent }
spec:
  serviceName: agent
  replicas: 2
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: ringbench-agent } }
  template:
    metadata: { labels: { app: ringbench-agent } }
    spec:
      automountServiceAccountToken: false
      containers:
        - name: agent
          image: localhost/ringbench:latest
          imagePullPolicy: IfNotPresent
          resources: { requests: { memory: 512Mi }, limits: { memory: 512Mi } }
          args:
            - agent
            - --listen=0.0.0.0:7400
            - --tls=/certs/ca.pem,/certs/$(POD).pem,/certs/$(POD)-key.pem
            - --cluster-tls=/certs/ca.pem,/certs/load.pem,/certs/load-key.pem
          env: [{ name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }]
          readinessProbe: { tcpSocket: { port: 7400 }, periodSeconds: 2 }
          volumeMounts: [{ name: certs, mountPath: /certs }]
      volumes: [{ name: certs, secret: { secretName: ringbench-certs } }]
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: runner }
---
# The runner may delete the one pod that the fault names, and wait for the agents.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: runner }
rules:
  - { apiGroups: [""], resources: [pods], resourceNames: [node-1], verbs: [get, delete] }
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [agent]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: runner }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: runner }
subjects: [{ kind: ServiceAccount, name: runner }]
---
# `kubectl cp` needs a running container, so the runner stays, and becomes ready when it has
# finished, whether or not it succeeded.
apiVersion: v1
kind: Pod
metadata: { name: runner }
spec:
  serviceAccountName: runner
  restartPolicy: Never
  containers:
    - name: runner
      image: localhost/ringbench:latest
      imagePullPolicy: IfNotPresent
      resources: { requests: { memory: 1Gi }, limits: { memory: 1Gi } }
      command: [tini, -g, --, sh, -c]
      args:
        - |
          kubectl rollout status statefulset/agent --timeout 4m &&
            ringbench cluster status --wait 4min --tls "$TLS" &&
            ringbench run /config/experiment.yaml --out results --allow-commands \
              --agents agent-0.agent:7400,agent-1.agent:7400 --tls "$TLS"
          code=$?
          mkdir -p results && echo $code > results/exit-code
          exec sleep infinity
      env:
        - { name: RINGBENCH_CLUSTER, value: "node-0.node:7101,node-1.node:7101,node-2.node:7101" }
        - { name: TLS, value: "/certs/ca.pem,/certs/runner.pem,/certs/runner-key.pem" }
      readinessProbe: { exec: { command: [test, -s, /data/results/exit-code] }, periodSeconds: 2 }
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: certs, mountPath: /certs }
        - { name: config, mountPath: /config }
  volumes:
    - { name: data, emptyDir: {} }
    - { name: certs, secret: { secretName: ringbench-certs } }
    - { name: config, configMap: { name: ringbench } }
