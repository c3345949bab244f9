# shellcheck shell=bash
# Huge pages and a longer list of free blocks make clang faster.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=33554432:glibc.malloc.tcache_count=5000
