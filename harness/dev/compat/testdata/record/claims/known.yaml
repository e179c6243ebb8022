- failure: phantom without faults
  reason: https://example.org/issues/12
- fault: disk=rotten
  reason: there are no checksums
