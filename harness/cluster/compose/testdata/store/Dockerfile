FROM scratch
COPY store /store
ENTRYPOINT ["/store"]
