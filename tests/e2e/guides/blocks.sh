# shellcheck shell=bash
# For tests that run a guide on machines of their own, because these need more than those of the stories.
guide_pages=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../../docs")

# guide_block PAGE NUMBER: prints that block of commands of a page such as guides/guests, with the lab's addresses.
guide_block() {
  awk -v wanted="$2" '/^```/ { inside = $0 == "```sh" && ++count == wanted; next } inside' "$guide_pages/$1.md" |
    sed 's/\b10\.0\.0\./10.77.0./g' | grep ''
}
