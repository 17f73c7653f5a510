# Merges the results of kubernetes-fuzz.yaml. This Job fails if a shard found a violation or did not finish. It leaves
# the failing scenarios and a JUnit file on the volume.
apiVersion: batch/v1
kind: Job
metadata:
  name: kontiki-merge
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: merge
          image: registry.example.com/your-project:latest
          env:
            - { name: FUZZ_SEED, value: '1' }
            - { name: RESULTS, value: /results }
          command:
            - sh
            - -ec
            - |
              folder="$RESULTS/seed-$FUZZ_SEED"
              node_modules/.bin/kontiki merge "$folder"/shard-*.json --out "$folder/found" --junit "$folder/fuzz.xml"
          volumeMounts:
            - { name: results, mountPath: /results }
      volumes:
        - name: results
          persistentVolumeClaim: { claimName: kontiki-fuzz }
