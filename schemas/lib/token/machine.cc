#include "schemas/lib/token/machine.h"

#include <charconv>
#include <optional>
#include <utility>

namespace kubus::token {
namespace {

constexpr unsigned kMaxReleasesBehind = 4;

// Returns the major and minor version.
std::optional<std::pair<unsigned, unsigned>> parse_release(std::string_view text) {
  std::pair<unsigned, unsigned> out;
  const char *at = text.data(), *end = at + text.size();
  for (unsigned* number : {&out.first, &out.second}) {
    auto [rest, error] = std::from_chars(at, end, *number);
    if (error != std::errc() || rest == end || *rest != '.') return std::nullopt;
    at = rest + 1;
  }
  return out;
}

}  // namespace

bool is_later_release(std::string_view one, std::string_view other) {
  auto first = parse_release(one), second = parse_release(other);
  return first && second && *first > *second;
}

std::string check_release(std::string_view node, std::string_view control_plane) {
  auto own = parse_release(node), cluster = parse_release(control_plane);
  if (!own || !cluster)
    return "\"" + std::string(own ? control_plane : node) + "\" isn't a version such as 0.1.0";
  auto is = [&](const char* relation) {
    return "Kubus " + std::string(node) + " is " + relation + " the control plane's " +
           std::string(control_plane);
  };
  if (*own > *cluster) return is("newer than");
  bool near = own->first == cluster->first && cluster->second - own->second <= kMaxReleasesBehind;
  return near ? "" : is("more than four releases behind");
}

}  // namespace kubus::token
