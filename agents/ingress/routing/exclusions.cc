#include "agents/ingress/routing/exclusions.h"

#include <algorithm>
#include <array>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::ingress {
namespace {

constexpr std::array kSuspectKinds = {"Secret",    "Gateway",   "Ingress",
                                      "HTTPRoute", "GRPCRoute", "Service"};

}  // namespace

std::string format_exclusions(const Exclusions& exclusions) {
  std::string out;
  for (const auto& [suspect, exclusion] : exclusions) {
    out += std::to_string(static_cast<int>(exclusion)) + " " +
           kSuspectKinds[static_cast<size_t>(suspect.kind)] + " " + suspect.name + "\n";
  }
  return out;
}

Exclusions parse_exclusions(const std::string& text) {
  Exclusions out;
  for (std::string_view line : split_text(text, '\n')) {
    const auto exclusion = static_cast<Exclusion>(leading_integer<uint8_t>(take_until(&line, ' ')));
    const auto* kind =
        std::find(kSuspectKinds.begin(), kSuspectKinds.end(), take_until(&line, ' '));
    if (kind == kSuspectKinds.end() || exclusion == Exclusion::kNone ||
        exclusion > Exclusion::kAbsent)
      continue;
    out[{static_cast<Suspect::Kind>(kind - kSuspectKinds.begin()), std::string(line)}] = exclusion;
  }
  return out;
}

std::string Suspect::text() const {
  return std::string("the ") + kSuspectKinds[static_cast<size_t>(kind)] + " " + name;
}

std::string Suspect::refusal() const {
  return text() + ": haproxy refuses it, alone or together with an older object; " +
         "logs/ingress.log of a node says why";
}

}  // namespace kubus::ingress
