#!/bin/sh
# A fault that is active while its file exists.
case $1 in
start) touch "cut.$2" ;;
verify) test -e "cut.$2" ;;
stop) rm -f "cut.$2" ;;
esac
