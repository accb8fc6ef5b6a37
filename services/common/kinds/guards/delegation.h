// The store runs a request of the controllers with the rights of an object's writer, if the
// request's source names that object: a Guard, a StandingGuard or a Release. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "services/common/kinds/guards/guards.h"

namespace kubus::guards {

// Returns such as "release shop/shop-x7k2p9".
inline std::string source_of(const ObjectKey& delegator) {
  return delegator.kind->singular + " " + delegator.ns + "/" + delegator.name;
}

inline std::optional<ObjectKey> delegator_of(std::string_view actor, std::string_view source) {
  const size_t space = source.find(' '), slash = source.find('/');
  if (actor != kActor || space >= slash || slash == std::string_view::npos) return std::nullopt;
  const std::string word(source.substr(0, space));
  if (word != "guard" && word != "standingguard" && word != "release") return std::nullopt;
  return ObjectKey{&schema::builtin_kind("kubus.io", word + "s"),
                   std::string(source.substr(space + 1, slash - space - 1)),
                   std::string(source.substr(slash + 1))};
}

}  // namespace kubus::guards
