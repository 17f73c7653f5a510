# Three members and a client on one machine, which survives the loss of a container, but not of the machine.
# Compose reads the cluster's secret from the file .env, which git and the image leave out:
#
#   (umask 077 && echo "KONTIKI_SECRET=$(npx kontiki secret)" >> .env)
#   docker compose up --build --detach
#
# node_modules/kontiki/docs/guide/containers.md explains how to run commands such as `kontiki status`.

x-environment: &environment
  KONTIKI_ENDPOINTS: n1=n1:7001,n2=n2:7001,n3=n3:7001
  KONTIKI_SECRET: ${KONTIKI_SECRET:?create it as the top of compose.yaml shows}
  # To revoke a credential, add its name to revoked/callers. A mount of that file alone would miss a replacement.
  KONTIKI_REVOKED_FILE: /revoked/callers

x-instance: &instance
  build: .
  init: true
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  environment: *environment

# A member's host name is its id.
services:
  n1:
    <<: *instance
    hostname: n1
    ports: ['127.0.0.1:8001:8001']
    volumes: ['n1:/data', './revoked:/revoked:ro']

  n2:
    <<: *instance
    hostname: n2
    ports: ['127.0.0.1:8002:8001']
    volumes: ['n2:/data', './revoked:/revoked:ro']

  n3:
    <<: *instance
    hostname: n3
    ports: ['127.0.0.1:8003:8001']
    volumes: ['n3:/data', './revoked:/revoked:ro']

  # A client has no data, so you can run any number: docker compose up --detach --scale client=5
  # To limit its rights, give it a credential as its KONTIKI_SECRET: node_modules/kontiki/docs/guide/credentials.md
  client:
    <<: *instance
    environment:
      <<: *environment
      KONTIKI_ROLE: client
    ports: ['127.0.0.1::8001'] # `docker compose ps` shows the port that Docker has chosen.

  # The archive lets you undo a command, or return to any second: node_modules/kontiki/docs/guide/backup-and-recovery.md
  archive:
    <<: *instance
    command: [kontiki, archive, /archive, --keep, 14d]
    volumes: ['archive:/archive']

volumes:
  archive: {}
  n1: {}
  n2: {}
  n3: {}
