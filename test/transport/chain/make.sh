#!/bin/sh
# Regenerates the test certificates in this folder. The authorities' keys are not kept.
#
#   company -+- outsider (claims n2)
#            +- cluster -+- n1, n2
#                        +- team --- n3
#
# Each .pfx file holds a key, its certificate and the entire chain up to `company`, as exported files do.
set -e
cd "$(dirname "$0")"
new() { openssl req "$@" -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes 2>/dev/null; }
# sign NAME AUTHORITY EXTENSION
sign() {
  new -subj "/CN=$1" -keyout "$1.key" -out csr
  echo "$3" > ext
  openssl x509 -req -in csr -CA "$2.pem" -CAkey "$2.key" -CAcreateserial -days 36500 -extfile ext -out "$1.pem" 2>/dev/null
  cat "$2.pem" "$2.chain" > "$1.chain"
}
new -x509 -days 36500 -subj /CN=company -keyout company.key -out company.pem
: > company.chain
sign cluster company basicConstraints=critical,CA:TRUE
sign team cluster basicConstraints=critical,CA:TRUE
sign n1 cluster subjectAltName=DNS:n1
sign n2 cluster subjectAltName=DNS:n2
sign n3 team subjectAltName=DNS:n3
sign outsider company subjectAltName=DNS:n2
for name in n1 n2 n3 outsider; do
  # The outsider also presents the cluster's authority, which did not sign it.
  [ $name != outsider ] || cat cluster.pem >> $name.chain
  openssl pkcs12 -export -inkey $name.key -in $name.pem -certfile $name.chain -passout pass:test -out $name.pfx
  rm $name.pem
done
rm -f ./*.key ./*.chain ./*.srl csr ext company.pem team.pem
