#!/usr/bin/env bash
# The cluster's page: is what is committed made of its source, and does it show a cluster of real processes in
# Chromium, with kills? README.md has the settings.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)

say() { echo "page: $*"; }
skip() {
  if [[ ${PAGE_REQUIRED:-0} != 0 ]]; then
    echo "page: FAILED: required, but would be skipped: $*" >&2
    exit 1
  fi
  say "SKIPPED: $*"
  exit 0
}

command -v npm >/dev/null || skip "there is no npm to build the page with"
work=$(mktemp -d /tmp/hyps-page.XXXXXX)
trap 'rm -rf "$work"' EXIT
cp -r "$root/page" "$work/page"
rm -rf "$work/page/node_modules" "$work/page/www"
cp "$root"/tests/page/*.js "$work/page/"
cd "$work/page"
if ! npm ci >"$work/npm.log" 2>&1; then
  tail -n 5 "$work/npm.log"
  skip "npm cannot fetch what the page is built with (above)"
fi
npm run --silent check
npm test --silent >"$work/test.log" || { cat "$work/test.log"; exit 1; }
npm run --silent build
diff --recursive --brief "$root/page/www" www || {
  echo "page: FAILED: page/www is not what page/src makes: cd page && npm ci && npm run build" >&2
  exit 1
}
say "its source makes what is committed"

chromium=${CHROMIUM:-$(command -v chromium-headless-shell || command -v chromium || command -v chromium-browser || true)}
[[ -n $chromium ]] || skip "there is no Chromium: deploy/install.sh test"
[[ $# -gt 0 ]] || set -- ./*_test.js
HYPS_ROOT=$root CHROMIUM=$chromium SCREENSHOTS=${SCREENSHOTS:-} node --test --test-concurrency=1 --test-reporter=spec "$@"
