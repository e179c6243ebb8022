# Five nodes for manual use, like those of the harness: a host container that owns the network,
# and a store container that joins it. "make up" builds the images and starts it,
# "make down" removes it with its data. See README.md in this folder.
x-host: &host
  image: cartwheel-host:dev
  command: ["sleep", "infinity"]
  init: true
  cap_drop: [ALL]
  cap_add: [NET_ADMIN, NET_RAW]
  security_opt: ["no-new-privileges"]
  read_only: true
  tmpfs: [/run, /tmp]

x-store: &store
  image: cartwheel-store:dev
  user: "65532:65532"
  cap_drop: [ALL]
  security_opt: ["no-new-privileges"]
  read_only: true
  environment:
    # The nodes have no TLS. Their ports are published on loopback only, but every user of this
    # machine reaches them.
    CARTWHEELD_ALLOW_UNAUTHENTICATED: "true"
    CARTWHEELD_LISTEN: ":7070"
    CARTWHEELD_DATA: /data
    CARTWHEELD_BUCKET: "lww:last-write-wins"
    CARTWHEELD_MEMBERS: n1=10.212.0.11:7070,n2=10.212.0.12:7070,n3=10.212.0.13:7070,n4=10.212.0.14:7070,n5=10.212.0.15:7070

services:
  n1-host:
    <<: *host
    hostname: n1
    ports: ["127.0.0.1:7071:7070"]
    networks: {pods: {ipv4_address: 10.212.0.11}}
  n1:
    <<: *store
    command: ["--id", "n1"]
    network_mode: "service:n1-host"
    depends_on: [n1-host]
    volumes: ["n1-data:/data"]

  n2-host:
    <<: *host
    hostname: n2
    ports: ["127.0.0.1:7072:7070"]
    networks: {pods: {ipv4_address: 10.212.0.12}}
  n2:
    <<: *store
    command: ["--id", "n2"]
    network_mode: "service:n2-host"
    depends_on: [n2-host]
    volumes: ["n2-data:/data"]

  n3-host:
    <<: *host
    hostname: n3
    ports: ["127.0.0.1:7073:7070"]
    networks: {pods: {ipv4_address: 10.212.0.13}}
  n3:
    <<: *store
    command: ["--id", "n3"]
    network_mode: "service:n3-host"
    depends_on: [n3-host]
    volumes: ["n3-data:/data"]

  n4-host:
    <<: *host
    hostname: n4
    ports: ["127.0.0.1:7074:7070"]
    networks: {pods: {ipv4_address: 10.212.0.14}}
  n4:
    <<: *store
    command: ["--id", "n4"]
    network_mode: "service:n4-host"
    depends_on: [n4-host]
    volumes: ["n4-data:/data"]

  n5-host:
    <<: *host
    hostname: n5
    ports: ["127.0.0.1:7075:7070"]
    networks: {pods: {ipv4_address: 10.212.0.15}}
  n5:
    <<: *store
    command: ["--id", "n5"]
    network_mode: "service:n5-host"
    depends_on: [n5-host]
    volumes: ["n5-data:/data"]

networks:
  pods:
    driver: bridge
    ipam:
      config:
        - subnet: 10.212.0.0/24

volumes:
  n1-data: {}
  n2-data: {}
  n3-data: {}
  n4-data: {}
  n5-data: {}
