# The Debian package of the tree that tree.sh has made in the working directory.
name: cartwheel
arch: ${MACHINE}
version: ${VERSION}
section: devel
maintainer: The cartwheel project
description: |
  tests a replicated store under faults
  Cartwheel runs clients against a cluster while it partitions the network and
  pauses or kills nodes, and then checks the recorded history. It includes a
  reference store: an implementation of Amazon's Dynamo.
suggests:
  - docker.io
  - mmdebstrap # builds images if no registry is reachable
contents:
  - {src: bin, dst: /usr/bin, type: tree}
  - {src: lib/cartwheel, dst: /usr/lib/cartwheel, type: tree}
  - {src: share/doc/cartwheel, dst: /usr/share/doc/cartwheel, type: tree}
  - {src: share/man/man1, dst: /usr/share/man/man1, type: tree}
  - {src: share/bash-completion/completions, dst: /usr/share/bash-completion/completions, type: tree}
  - {src: share/fish/vendor_completions.d, dst: /usr/share/fish/vendor_completions.d, type: tree}
  - {src: share/zsh/site-functions, dst: /usr/share/zsh/vendor-completions, type: tree}
