// A machine's latest absence, which its kubelet records in the Node. So the controllers know it
// even if they were away too. Pure; times are Unix seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/object.h"

namespace kubus::nodes {

// "planned FROM", "planned FROM TO" or "unplanned FROM TO".
inline constexpr std::string_view kAbsence = "kubus.io/absence";

struct Absence {
  bool is_planned = false;  // it began with `kubus down`
  int64_t from = 0;
  std::optional<int64_t> to = {};  // when the kubelet returned; not set until then
};

inline std::string text_of_absence(const Absence& absence) {
  std::string out = absence.is_planned ? "planned " : "unplanned ";
  out += codec::format_time(absence.from);
  return absence.to ? out + " " + codec::format_time(*absence.to) : out;
}

// Returns nullopt for a malformed text.
inline std::optional<Absence> parse_absence(std::string_view text) {
  const bool is_planned = take_until(&text, ' ') == "planned";
  const std::optional<int64_t> from = codec::parse_time(take_until(&text, ' '));
  if (!from) return std::nullopt;
  return Absence{is_planned, *from, codec::parse_time(text)};
}

inline std::optional<Absence> absence_of(const Object& node) {
  return node ? parse_absence(node.annotation(kAbsence).value_or("")) : std::nullopt;
}

}  // namespace kubus::nodes
