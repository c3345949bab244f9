#!/bin/sh
# by.sh COMPILER OTHER COMMAND…    runs COMMAND with COMPILER in OTHER's place
compiler=$1 other=$2
shift 2
for word; do
  shift
  [ "$word" != "$other" ] || word=$compiler
  # clang would otherwise read the outdated precompiled header that it is about to replace.
  case $word in *.gch) rm -f "$word" ;; esac
  set -- "$@" "$word"
done
exec "$@"
