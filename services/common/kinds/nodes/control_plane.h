// The taint that Kubus puts on the nodes of the control plane. Pure.
#pragma once

#include <boost/json/array.hpp>
#include <string_view>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object.h"

namespace kubus::control_plane {

// The key of the role's label and of the taint.
inline constexpr const char* kRole = "node-role.kubernetes.io/control-plane";
// Of a Node whose taint is decided: "true" if Kubus has added it, "before" if it was there.
inline constexpr const char* kTainted = "kubus.io/control-plane-tainted";

inline boost::json::array taints_of(const Object& node) {
  return array_in(codec::part_to_value(node.kind(), node.bytes(), "spec"), "taints");
}

// Returns the effect of the node's taint with that key; "" if it has none.
inline std::string effect_of_taint(const Object& node) {
  for (const boost::json::value& taint : taints_of(node)) {
    if (text_in(taint, "key") == kRole) return string_in(taint, "effect");
  }
  return "";
}

// Whether the taint that Kubus has added by itself keeps Pods off the node.
inline bool has_own_taint(const Object& node) {
  return node.annotation(kTainted) == "true" && effect_of_taint(node) == "NoSchedule";
}

// Returns the node's taints with this effect for that key; "": without that key.
inline boost::json::array taints_with(const Object& node, std::string_view effect) {
  boost::json::array out;
  for (const boost::json::value& taint : taints_of(node)) {
    if (text_in(taint, "key") != kRole) out.push_back(taint);
  }
  if (!effect.empty()) out.push_back(boost::json::object{{"key", kRole}, {"effect", effect}});
  return out;
}

}  // namespace kubus::control_plane
