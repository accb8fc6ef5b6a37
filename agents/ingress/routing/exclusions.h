// The objects that are left out of the configuration, because haproxy refuses them. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string>

namespace kubus::ingress {

// An object that adds to the configuration. A Secret with passwords is a part of its Ingress.
struct Suspect {
  enum class Kind : uint8_t { kSecret, kGateway, kIngress, kHttpRoute, kGrpcRoute, kService };
  Kind kind = Kind::kIngress;
  std::string name;  // NAMESPACE/NAME
  friend auto operator<=>(const Suspect&, const Suspect&) = default;

  // "the Ingress shop/web"
  std::string text() const;
  // For its status. haproxy's own words could quote a Secret or another namespace's object.
  std::string refusal() const;
};

// How much of an object is left out. Each step applies only if haproxy refuses the one before too.
// From kClosed on, a Secret has no certificate and a Service no endpoints.
enum class Exclusion : uint8_t {
  kNone,
  kClosed,         // its requests get 500, so that no other route takes them
  kRoughlyClosed,  // only protected requests get 500, by their host and the start of their path
  kAbsent,
};

using Exclusions = std::map<Suspect, Exclusion>;

// Lies beside haproxy's configuration while objects are excluded.
constexpr const char* kExclusionsFile = "exclusions.txt";
std::string format_exclusions(const Exclusions& exclusions);
// Skips malformed lines.
Exclusions parse_exclusions(const std::string& text);

}  // namespace kubus::ingress
