#include "services/controllers/nodelifecycle/control_plane.h"

#include <boost/json/serialize.hpp>
#include <sstream>

#include "services/common/kinds/nodes/control_plane.h"

namespace kubus::controllers::nodelifecycle {

std::set<std::string, std::less<>> control_plane_nodes(const std::string& names) {
  std::set<std::string, std::less<>> out;
  std::istringstream list(names);
  for (std::string name; std::getline(list, name, ',');) out.insert(name);
  return out;
}

std::string control_plane_patch(const Object& node, bool others, bool schedulable,
                                const std::function<bool()>& is_in_use) {
  using control_plane::kRole, control_plane::kTainted;
  boost::json::object meta, patch;
  if (!node.label(kRole)) make_object(meta, "labels")[kRole] = "";
  auto set_effect = [&](std::string_view effect) {
    make_object(patch, "spec")["taints"] = control_plane::taints_with(node, effect);
  };
  bool tainted = !control_plane::effect_of_taint(node).empty();
  if (others && !schedulable && !node.annotation(kTainted)) {
    if (!tainted) set_effect(is_in_use() ? "PreferNoSchedule" : "NoSchedule");
    make_object(meta, "annotations")[kTainted] = tainted ? "before" : "true";
  } else if ((!others || schedulable) && tainted && node.annotation(kTainted) == "true") {
    set_effect("");
    make_object(meta, "annotations")[kTainted] = nullptr;
  }
  if (meta.empty()) return "";
  patch["metadata"] = std::move(meta);
  return boost::json::serialize(patch);
}

}  // namespace kubus::controllers::nodelifecycle
