# Spreads an experiment over the three pods of an Indexed Job, and merges their journals. Replace
# `localhost/ringbench:latest` with your build of the Containerfile. Then:
#
#   kubectl create configmap sweep --from-file sweep.yaml
#   kubectl apply -f shards.yaml
#   kubectl wait job/sweep --for condition=Complete --timeout 24h
#   kubectl exec merge -- sh -c \
#     'ringbench run /config/sweep.yaml --merge /shared/shards/* --out all'
#   kubectl cp merge:all all
#
# If the job fails, the wait does not end early. The merge can run at any time, and says what is
# missing. Delete the claim `shards` before you run another experiment.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: shards }
spec:
  # Pods on several machines write here, so name a storageClassName that supports this mode.
  accessModes: [ReadWriteMany]
  resources: { requests: { storage: 1Gi } }
---
apiVersion: batch/v1
kind: Job
metadata: { name: sweep }
spec:
  completionMode: Indexed
  # Keep this equal to the number of shards in `--shard` below.
  completions: 3
  parallelism: 3
  backoffLimitPerIndex: 3
  # By default a deleted pod is replaced while it still runs, and two pods would write one journal
  # (kubernetes.io/blog/2025/09/05/kubernetes-v1-34-pod-replacement-policy-for-jobs-goes-ga).
  podReplacementPolicy: Failed
  podFailurePolicy:
    rules:
      # A mistake in the experiment or its flags would only recur.
      - { action: FailJob, onExitCodes: { operator: In, values: [64] } }
  template:
    metadata: { labels: { app: ringbench-sweep } }
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      # Shards on one machine disturb each other. With enough machines, use `required...` instead.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: ringbench-sweep } }
      containers:
        - name: shard
          image: localhost/ringbench:latest
          imagePullPolicy: IfNotPresent
          # ringbench plans with the limit, and the equal request reserves that much on the machine.
          resources: { requests: { memory: 2Gi }, limits: { memory: 2Gi } }
          command: [tini, --, sh, -c]
          # Kubernetes counts from 0, and shards count from 1.
          args:
            - |
              k=$((JOB_COMPLETION_INDEX + 1))
              exec ringbench run /config/sweep.yaml --shard $k/3 \
                --out /shared/shards/$k --dir /scratch
          env:
            # The host name is that of the pod, and does not identify the machine.
            - { name: RINGBENCH_MACHINE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
          volumeMounts:
            - { name: config, mountPath: /config }
            - { name: shared, mountPath: /shared }
            - { name: scratch, mountPath: /scratch }
      volumes:
        - { name: config, configMap: { name: sweep } }
        - { name: shared, persistentVolumeClaim: { claimName: shards } }
        - { name: scratch, emptyDir: {} }
---
# An idle pod in which to merge: the merge needs the same build as the shards, and their volume.
apiVersion: v1
kind: Pod
metadata: { name: merge }
spec:
  automountServiceAccountToken: false
  containers:
    - name: merge
      image: localhost/ringbench:latest
      imagePullPolicy: IfNotPresent
      resources: { requests: { memory: 1Gi }, limits: { memory: 1Gi } }
      command: [tini, --, sleep, infinity]
      volumeMounts:
        - { name: config, mountPath: /config }
        - { name: shared, mountPath: /shared }
  volumes:
    - { name: config, configMap: { name: sweep } }
    - { name: shared, persistentVolumeClaim: { claimName: shards } }
