# Three members and a client on one machine, which survives the loss of a container, but not of the machine.
# The containers run as another user than you, so the folder protects their keys, instead of each file's mode:
#
#   npx kontiki certs certs --members n1,n2,n3
#   chmod 700 certs && chmod 644 certs/n?.key certs/client.key
#   docker compose up --build --detach
#
# node_modules/kontiki/docs/guide/containers.md explains how to run commands such as `kontiki status`.

x-environment: &environment
  KONTIKI_ENDPOINTS: n1=n1:7001,n2=n2:7001,n3=n3:7001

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

# A member's host name is its id. Each container gets only its own key, and never ca.key or admin.key.
services:
  n1:
    <<: *instance
    hostname: n1
    ports: ['127.0.0.1:8001:8001']
    volumes:
      - n1:/data
      - ./certs/ca.pem:/certs/ca.pem:ro
      - ./certs/n1.pem:/certs/n1.pem:ro
      - ./certs/n1.key:/certs/n1.key:ro

  n2:
    <<: *instance
    hostname: n2
    ports: ['127.0.0.1:8002:8001']
    volumes:
      - n2:/data
      - ./certs/ca.pem:/certs/ca.pem:ro
      - ./certs/n2.pem:/certs/n2.pem:ro
      - ./certs/n2.key:/certs/n2.key:ro

  n3:
    <<: *instance
    hostname: n3
    ports: ['127.0.0.1:8003:8001']
    volumes:
      - n3:/data
      - ./certs/ca.pem:/certs/ca.pem:ro
      - ./certs/n3.pem:/certs/n3.pem:ro
      - ./certs/n3.key:/certs/n3.key:ro

  # A client has no data, so you can run any number: docker compose up --detach --scale client=5
  client:
    <<: *instance
    environment:
      <<: *environment
      KONTIKI_ROLE: client
    ports: ['127.0.0.1::8001'] # `docker compose ps` shows the port that Docker has chosen.
    volumes:
      - ./certs/ca.pem:/certs/ca.pem:ro
      - ./certs/client.pem:/certs/client.pem:ro
      - ./certs/client.key:/certs/client.key:ro

volumes:
  n1: {}
  n2: {}
  n3: {}
