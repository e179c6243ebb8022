# The shaper: one static binary that delays, reorders, duplicates and corrupts a pod's packets.
# It joins the network namespace of the pod's host container, with CAP_NET_ADMIN.
FROM scratch
COPY shaper /shaper
ENTRYPOINT ["/shaper"]
CMD ["serve"]
