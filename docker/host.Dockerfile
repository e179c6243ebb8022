# A pod's host container. It owns the network namespace, and has the tools for partitions, system
# call faults, packet capture and loop devices. If the base image is not available, base.sh builds
# an equivalent image from Debian packages.
FROM debian:bookworm-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends attr bash e2fsprogs iproute2 iptables tcpdump \
 && rm -rf /var/lib/apt/lists/*
CMD ["sleep", "infinity"]
