#!/usr/bin/env bash
# Prints what hyps is made of, as SPDX 2.3: Debian's packages that it is linked with, compiled with or runs beside, and what
# the page for browsers contains. Versions and licences are those of this machine's packages, or of those in DPKG_ROOT.
#
#   deploy/spdx.sh VERSION >hyps.spdx
set -euo pipefail
cd "$(dirname "$0")/.."
version=$1

# Debian's short name of a licence → SPDX's. One that SPDX does not know stands in the package's copyright file.
known='Apache-2.0 BSD-1-Clause BSD-2-Clause BSD-3-Clause BSL-1.0 CC0-1.0 EPL-2.0 MIT MPL-2.0 X11 Zlib curl Libpng
  GPL-2.0-only GPL-2.0-or-later GPL-3.0-only GPL-3.0-or-later LGPL-2.1-only LGPL-2.1-or-later LGPL-3.0-only LGPL-3.0-or-later'
declare -A references=()
license_of() { # PACKAGE: in $license
  local file=${DPKG_ROOT:-}/usr/share/doc/$1/copyright text word name out=
  license=NOASSERTION
  [[ -r $file ]] || return 0
  text=$(awk '/^Files: *\*/ { all = 1 } /^License:/ && !first { first = $0 } all && /^License:/ { found = $0; exit }
    END { print found ? found : first }' "$file" 2>/dev/null | sed 's/^License: *//; s/,//g')
  [[ -n $text ]] || return 0
  while read -r word; do
    name=$(sed -E 's/^Expat.*/MIT/i; s/^EDL-1.0$/BSD-3-Clause/; s/^bsd-([123])-clause$/BSD-\1-Clause/i; s/^zlib$/Zlib/i; s/^MPL-2$/MPL-2.0/
      s/^(L?GPL-[0-9])(\.0)?\+$/\1.0-or-later/; s/^(L?GPL-[0-9])$/\1.0-only/; s/^(LGPL-2.1)\+$/\1-or-later/' <<<"$word")
    if ! grep -qwF -e "$name" <<<"$known"; then
      name=LicenseRef-$(tr -c 'A-Za-z0-9.\n' - <<<"$name")
      references[$name]=$file
    fi
    out+="${out:+ OR }$name"
  done < <(sed 's/ or /\n/g' <<<"$text")
  license=$out
}
package() { # NAME VERSION LICENSE WHAT: of hyps
  local id
  id=SPDXRef-$(tr -c 'A-Za-z0-9.\n' - <<<"$1-$2")
  printf '\nPackageName: %s\nSPDXID: %s\nPackageVersion: %s\nPackageDownloadLocation: NOASSERTION\n' "$1" "$id" "$2"
  printf 'FilesAnalyzed: false\nPackageLicenseConcluded: NOASSERTION\nPackageLicenseDeclared: %s\nPackageCopyrightText: NOASSERTION\n' "$3"
  printf 'Relationship: SPDXRef-hyps %s %s\n' "$4" "$id"
}

cat <<END
SPDXVersion: SPDX-2.3
DataLicense: CC0-1.0
SPDXID: SPDXRef-DOCUMENT
DocumentName: hyps-$version
DocumentNamespace: https://spdx.org/spdxdocs/hyps-$version-${DEB_HOST_ARCH:-$(dpkg --print-architecture)}
Creator: Tool: deploy/spdx.sh
Created: $(date --utc --date="@${SOURCE_DATE_EPOCH:-$(date +%s)}" +%Y-%m-%dT%H:%M:%SZ)
END
cat <<END

PackageName: hyps
SPDXID: SPDXRef-hyps
PackageVersion: $version
PackageDownloadLocation: NOASSERTION
FilesAnalyzed: false
PackageLicenseConcluded: MIT
PackageLicenseDeclared: MIT
PackageCopyrightText: NOASSERTION
Relationship: SPDXRef-DOCUMENT DESCRIBES SPDXRef-hyps
END
while read -r name; do
  # dpkg also knows packages that are not installed, and lists one line for each architecture.
  installed=$(dpkg-query --show --showformat='${db:Status-Status} ${Version}\n' "$name" 2>/dev/null |
    awk '$1 == "installed" { version = $2 } END { print version }') || continue
  [[ -n $installed ]] || continue
  license_of "$name"
  package "$name" "$installed" "$license" DEPENDS_ON
done < <({ deploy/install.sh list run; printf '%s\n' libboost-dev libcli11-dev libcereal-dev nlohmann-json3-dev libstb-dev fonts-dejavu-core; } | sort -u)
# "NAME VERSION", an empty line, and the licence's name or text.
while IFS='|' read -r name number license; do
  package "$name" "$number" "$license" CONTAINS
done < <(awk 'NF == 2 && $2 ~ /^[0-9]+\.[0-9]+\.[0-9]+$/ { name = $1; number = $2; next }
  name && /MIT|Permission is hereby granted/ { print name "|" number "|MIT"; name = "" }
  name && /ISC|Permission to use, copy/ { print name "|" number "|ISC"; name = "" }
  name && /Apache/ { print name "|" number "|Apache-2.0"; name = "" }
  name && /Redistribution and use/ { print name "|" number "|BSD-3-Clause"; name = "" }' page/www/licenses.txt)
for name in "${!references[@]}"; do
  printf '\nLicenseID: %s\nExtractedText: <text>%s</text>\nLicenseName: %s\n' "$name" \
    "$(sed 's/<[/]*text>//g' "${references[$name]}")" "${name#LicenseRef-}"
done
