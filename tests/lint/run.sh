#!/usr/bin/env bash
# Lints every file that was added after release 0.2.0, and type-checks those that are not tests.
# Older files, including moved ones, are exempt. tests/page/run.sh runs tsc.
#
#   tests/lint/run.sh           clang-tidy omits the files whose code the latest release already had
#   tests/lint/run.sh --all     clang-tidy checks those too, which takes about 100 minutes of CPU time
#   LINT_ONLY=cpp|scripts …     runs only clang-tidy, or only the other linters
set -euo pipefail
cd "$(dirname "$0")/../.."
baseline=253e5d0

if ! git cat-file -e $baseline 2>/dev/null; then
  echo "SKIPPED: linting; this clone does not have commit $baseline"
  exit
fi
added=$(tests/lint/added.py $baseline)

cpp=() shell=() python=() typed=() scripts=()
while read -r file; do
  first_line=''
  read -r -n 100 first_line <"$file" || true
  case $file:$first_line in
    *.[ch]pp:* | *.[ch]:*) cpp+=("$file") ;;
    *.sh:* | *:'#!'*sh) shell+=("$file") ;;
    *.py:* | *:'#!'*python*)
      python+=("$file")
      [[ $file == tests/* ]] || typed+=("$file")
      ;;
    *.[jt]s:* | *.[jt]sx:* | *.[cm]js:*) scripts+=("$file") ;;
  esac
done <<<"$added"

if [[ ${LINT_ONLY:-} != cpp ]]; then
  echo "lint: shellcheck, ${#shell[@]} files"
  shellcheck --external-sources "${shell[@]}"

  echo "lint: flake8, ${#python[@]} files; mypy, ${#typed[@]}"
  flake8 --max-line-length 100 "${python[@]}"
  mypy --strict --follow-imports silent --cache-dir /dev/null "${typed[@]}"

  echo "lint: ansible-lint"
  (cd deploy/ansible && LC_ALL=C.UTF-8 PYTHONDONTWRITEBYTECODE=1 ansible-lint --offline --strict -q .)

  if command -v npm >/dev/null; then
    echo "lint: ESLint, ${#scripts[@]} files"
    npm ci --prefix tests/lint --prefer-offline --no-audit --loglevel error >/dev/null
    tests/lint/node_modules/.bin/eslint --config tests/lint/eslint.config.js --max-warnings 0 "${scripts[@]}"
  else
    echo "SKIPPED: ESLint; npm is not installed"
  fi
fi
[[ ${LINT_ONLY:-} != scripts ]] || exit 0

if [[ ${1:-} != --all ]]; then
  release=$(awk '/^[0-9a-f]/ { commit = $1 } END { print commit }' tests/material/releases.txt)
  changed=$(tests/lint/changed.py "$release" "${cpp[@]}")
  mapfile -t cpp < <(printf %s "$changed")
  echo "SKIPPED: clang-tidy on the code of $release; only with --all"
fi
echo "lint: clang-tidy, ${#cpp[@]} files"
# Unity builds have no compile command for a single file.
cmake --preset release -B build/lint -DCMAKE_UNITY_BUILD=OFF -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON >/dev/null
source deploy/compiler/malloc.sh
tests/lint/tidy.py build/lint "${cpp[@]}"
