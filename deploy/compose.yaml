# Three nodes on one machine, with TLS, tokens and a volume each. docs/operate/deploy.md has the
# steps. After `make image`, in this directory:
#
#   (umask 077; docker compose run --rm -T certs > admin.token)     # only once
#   docker compose up --wait
#   docker compose cp drystone-1:/certs/ca.pem .
name: drystone

x-container: &container
  image: ${IMAGE:-localhost/drystone}
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-node: &node
  <<: *container
  command:
    - serve
    - --id=auto
    - --cluster=drystone-1:12379,drystone-2:12379,drystone-3:12379
    - --peer=0.0.0.0:12379
    - --http=0.0.0.0:12380
    - --resp=0.0.0.0:6379
    - --certs=/certs
  environment:
    # At a stop, a voter serves until a majority is available without it, for this long at most.
    DRYSTONE_STOP_WAIT: 2m
    # For `docker compose exec drystone-1 drystone ...`.
    DRYSTONE_CA: /certs/ca.pem
    DRYSTONE_ENDPOINTS: drystone-1:12380,drystone-2:12380,drystone-3:12380
  # The image's own check, which Podman does not read from an image in the OCI format.
  healthcheck:
    test: [CMD, drystone, status, --node, --timeout=4s]
    interval: 5s
    timeout: 5s
    start_period: 5m
  # A new cluster limits its data to a quarter of this.
  mem_limit: 2g
  restart: unless-stopped
  # Longer than DRYSTONE_STOP_WAIT.
  stop_grace_period: 150s

services:
  drystone-1:
    <<: *node
    hostname: drystone-1
    ports: ["127.0.0.1:12380:12380", "127.0.0.1:12381:6379"]
    volumes: ["data-1:/var/lib/drystone", "certs:/certs:ro"]

  drystone-2:
    <<: *node
    hostname: drystone-2
    ports: ["127.0.0.1:22380:12380", "127.0.0.1:22381:6379"]
    volumes: ["data-2:/var/lib/drystone", "certs:/certs:ro"]

  drystone-3:
    <<: *node
    hostname: drystone-3
    ports: ["127.0.0.1:32380:12380", "127.0.0.1:32381:6379"]
    volumes: ["data-3:/var/lib/drystone", "certs:/certs:ro"]

  # Creates the CA, and prints the admin token. The profile keeps it out of `docker compose up`.
  # An empty volume at this path belongs to the image's user.
  certs:
    <<: *container
    profiles: [setup]
    command: [cert, init, /var/lib/drystone]
    working_dir: /var/lib/drystone
    volumes: ["certs:/var/lib/drystone"]
    network_mode: none
    healthcheck:
      disable: true

volumes:
  certs:
  data-1:
  data-2:
  data-3:
