# Tells the `kontiki` command where the cluster is: npx kontiki status --config kontiki.yaml
endpoints: [n1=127.0.0.1:7001, n2=127.0.0.1:7002, n3=127.0.0.1:7003]
group: 'counters'
# The command reads a secret from KONTIKI_SECRET. If the servers use certificates instead:
# ca: certs/ca.pem
# cert: certs/admin.pem
# key: certs/admin.key
