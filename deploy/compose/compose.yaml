# A three-node cluster on one machine, for evaluation and testing. See docs/operations/docker.md.
#
#   docker compose -f deploy/compose/compose.yaml up --build --wait
#
# TLS is disabled. Ports are published only on 127.0.0.1, and the nodes use a private network.

name: gesta

x-node: &node
  image: gesta:${GESTA_VERSION:-latest}
  build:
    context: ../..
    dockerfile: deploy/docker/Dockerfile
    args:
      VERSION: ${GESTA_VERSION:-unknown}
  environment:
    GESTA_INSECURE: "true"
    GESTA_INITIAL_MEMBERS: n1=n1:7090,n2=n2:7090,n3=n3:7090 # identical on all nodes
    GESTA_PEER_LISTEN: :7090
  restart: unless-stopped
  stop_grace_period: 30s # longer than drain_timeout (15s)
  mem_reservation: 1g # 1.25 times memory_limit plus 448 MiB; a mem_limit must be at least that
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  ulimits:
    nofile: 65536

services:
  n1:
    <<: *node
    command: [serve, --node-id=n1, --peer-advertise=n1:7090, --advertise=n1:7070, --http-advertise=n1:7080]
    volumes: [n1:/data]
    ports: ["127.0.0.1:7070:7070", "127.0.0.1:7080:7080"]

  n2:
    <<: *node
    command: [serve, --node-id=n2, --peer-advertise=n2:7090, --advertise=n2:7070, --http-advertise=n2:7080]
    volumes: [n2:/data]
    ports: ["127.0.0.1:7071:7070", "127.0.0.1:7081:7080"]

  n3:
    <<: *node
    command: [serve, --node-id=n3, --peer-advertise=n3:7090, --advertise=n3:7070, --http-advertise=n3:7080]
    volumes: [n3:/data]
    ports: ["127.0.0.1:7072:7070", "127.0.0.1:7082:7080"]

volumes:
  n1:
  n2:
  n3:
