# Tells the `kontiki` command where the cluster is: npx kontiki status --config kontiki.yaml
endpoints: [n1=127.0.0.1:7001, n2=127.0.0.1:7002, n3=127.0.0.1:7003]
group: 'counters'
# Once the servers use TLS:
# ca: certs/ca.pem
# cert: certs/admin.pem
# key: certs/admin.key
