# Fuzzes in three pods, which write their results to a shared volume. Apply kubernetes-merge.yaml once this Job has
# ended. The image must contain Node and a project that depends on Kontiki, installed in its working directory.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: kontiki-fuzz
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: kontiki-fuzz
spec:
  completionMode: Indexed
  completions: 3
  parallelism: 3
  backoffLimit: 3
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: fuzz
          image: registry.example.com/your-project:latest
          env:
            # FUZZ_SHARDS must equal `completions`. Use a new seed for each campaign, here and in the merge Job.
            - { name: FUZZ_SHARDS, value: '3' }
            - { name: FUZZ_SEED, value: '1' }
            - { name: FUZZ_TIME, value: 10m }
            - { name: RESULTS, value: /results }
          # Kubernetes counts pods from 0, and Kontiki counts shards from 1. Exit code 1 means that a violation was
          # found. The merge Job reports it, so the pod must not be retried.
          command:
            - sh
            - -ec
            - |
              shard=$((JOB_COMPLETION_INDEX + 1))
              folder="$RESULTS/seed-$FUZZ_SEED"
              mkdir -p "$folder"
              node_modules/.bin/kontiki fuzz --time "$FUZZ_TIME" --seed "$FUZZ_SEED" --jobs 2 \
                --shard "$shard/$FUZZ_SHARDS" --json "$folder/shard-$shard.json" --out /tmp/found || [ $? = 1 ]
          resources:
            requests: { cpu: '2', memory: 1Gi }
          volumeMounts:
            - { name: results, mountPath: /results }
      volumes:
        - name: results
          persistentVolumeClaim: { claimName: kontiki-fuzz }
