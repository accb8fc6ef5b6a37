#include "services/controllers/nodelifecycle/control_plane.h"

#include <algorithm>
#include <sstream>

#include "schemas/lib/codec/codec.h"
#include "services/controllers/values.h"

namespace kubus::controllers::nodelifecycle {
namespace {

namespace json = boost::json;

constexpr const char* kRole = "node-role.kubernetes.io/control-plane";
constexpr const char* kTainted = "kubus.io/control-plane-tainted";

}  // namespace

std::set<std::string, std::less<>> control_plane_nodes(const std::string& names) {
  std::set<std::string, std::less<>> out;
  std::istringstream list(names);
  for (std::string name; std::getline(list, name, ',');) out.insert(name);
  return out;
}

std::string control_plane_patch(const Object& node, bool others, bool schedulable) {
  json::object meta, patch;
  if (!node.label(kRole)) meta["labels"] = json::object{{kRole, ""}};
  if (others && !schedulable && !node.annotation(kTainted)) {
    json::value whole = codec::to_value(node.kind(), node.bytes());
    json::array taints = array_in(object_in(whole.get_object(), "spec"), "taints");
    bool present = std::ranges::any_of(taints, [](const json::value& t) {
      return text_in(t.as_object(), "key") == kRole &&
             text_in(t.as_object(), "effect") == "NoSchedule";
    });
    if (!present) taints.push_back(json::object{{"key", kRole}, {"effect", "NoSchedule"}});
    patch["spec"] = json::object{{"taints", std::move(taints)}};
    meta["annotations"] = json::object{{kTainted, "true"}};
  }
  if (meta.empty()) return "";
  patch["metadata"] = std::move(meta);
  return json::serialize(patch);
}

}  // namespace kubus::controllers::nodelifecycle
