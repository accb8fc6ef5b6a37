// semver("1.2.3-rc.1"), as semver.org defines versions and their order.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <tuple>

#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

struct SemanticVersion : Opaque {
  std::string_view type_name() const override { return "kubernetes.Semver"; }
  bool equals(const Opaque& other) const override {
    return compare_to(static_cast<const SemanticVersion&>(other)) == 0;
  }
  size_t bytes() const override { return length; }

  int compare_to(const SemanticVersion& other) const {
    bool release = prerelease.empty(), other_release = other.prerelease.empty();
    auto order = std::tie(numbers, release, prerelease) <=>
                 std::tie(other.numbers, other_release, other.prerelease);
    return (order > 0) - (order < 0);
  }

  std::array<uint64_t, 3> numbers{};
  std::vector<std::pair<std::string, uint64_t>> prerelease;  // a word, or "" and a number
  size_t length = 0;
};

std::optional<uint64_t> version_number(std::string_view text) {
  return text.size() > 1 && text[0] == '0' ? std::nullopt : parse_integer<uint64_t>(text);
}

bool is_version_word(std::string_view text) {
  return !text.empty() &&
         std::ranges::all_of(text, [](char c) { return is_letter(c) || is_digit(c) || c == '-'; });
}

// Removes "v" and leading zeros, and adds missing numbers.
std::string normalized_version(std::string_view text) {
  auto parts = split_text(text.substr(text.starts_with('v')), '.', 3);
  if (parts.size() < 3 && parts.back().find_first_of("+-") != text.npos) return "";
  parts.resize(3, "0");
  for (std::string_view& part : parts) {
    while (part.size() > 1 && part[0] == '0' && is_digit(part[1])) part.remove_prefix(1);
  }
  return fmt::format("{}.{}.{}", parts[0], parts[1], parts[2]);
}

bool parse_version(std::string_view text, SemanticVersion* out) {
  auto build = split_text(text, '+', 2), prerelease = split_text(build[0], '-', 2);
  auto numbers = split_text(prerelease[0], '.', 4);
  if (numbers.size() != 3 ||
      (build.size() > 1 && !std::ranges::all_of(split_text(build[1], '.'), is_version_word)))
    return false;
  for (size_t i = 0; i < 3; ++i) {
    auto number = version_number(numbers[i]);
    if (!number) return false;
    out->numbers[i] = *number;
  }
  if (prerelease.size() == 1) return true;
  for (std::string_view word : split_text(prerelease[1], '.')) {
    auto number = version_number(word);
    if (!is_version_word(word) || (!number && std::ranges::all_of(word, is_digit))) return false;
    out->prerelease.emplace_back(number ? "" : word, number.value_or(0));
  }
  return true;
}

Value to_version(const Call& c) {
  std::string_view text = c[0].text();
  if (!c.meter.work(20 + 2 * text.size())) return c.meter.error();
  SemanticVersion out;
  if (!parse_version(c.size() > 1 && c[1].is_true() ? normalized_version(text) : std::string(text),
                     &out))
    return Value::error(fmt::format("invalid semantic version {}", in_quotes(text)));
  out.length = text.size() + out.prerelease.size() * sizeof(out.prerelease[0]);
  return make_opaque<SemanticVersion>(std::move(out));
}

int order_of_versions(const Call& c) {
  return c.opaque<SemanticVersion>().compare_to(c.opaque<SemanticVersion>(1));
}

template <size_t kIndex>
Value number_of_version(const Call& c) {
  return Value::of_int(static_cast<int64_t>(c.opaque<SemanticVersion>().numbers[kIndex]));
}

}  // namespace

void add_versions(Functions& f) {
  auto add = [&](std::string_view signature, Implementation run) {
    f.add_for("kubernetes:Semver", signature, run);
  };
  f.add_for("string string,bool", "semver($) kubernetes:Semver", to_version, Cost::kParse);
  f.add_for(
      "string string,bool", "isSemver($) bool",
      [](const Call& c) { return Value::of_bool(!to_version(c).is_error()); }, Cost::kParse);
  add("$.compareTo($) int", [](const Call& c) { return Value::of_int(order_of_versions(c)); });
  add("$.isLessThan($) bool",
      [](const Call& c) { return Value::of_bool(order_of_versions(c) < 0); });
  add("$.isGreaterThan($) bool",
      [](const Call& c) { return Value::of_bool(order_of_versions(c) > 0); });
  add("$.major() int", number_of_version<0>);
  add("$.minor() int", number_of_version<1>);
  add("$.patch() int", number_of_version<2>);
}

}  // namespace kubus::cel
