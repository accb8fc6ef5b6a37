#include "services/controllers/nodelifecycle/requested_taints.h"

#include <algorithm>

#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/nodes/node_settings.h"
#include "services/controllers/values.h"

namespace kubus::controllers::nodelifecycle {

std::string requested_taints_patch(const Object& node) {
  namespace json = boost::json;
  constexpr size_t kMaxTaints = 256;  // the scheduler reads them all
  std::string_view text = node.annotation(nodes::kRequestedTaints).value_or(""),
                   earlier = node.annotation(nodes::kAddedTaints).value_or("");
  if (text == earlier) return "";
  auto requested = nodes::parse_taints(text), added = nodes::parse_taints(earlier);
  if (!requested) return "";
  json::value spec = codec::part_to_value(node.kind(), node.bytes(), "spec");
  json::array taints = spec.is_object() ? array_in(spec.get_object(), "taints") : json::array();
  for (const nodes::Taint& taint : *requested) {
    bool present = std::ranges::any_of(taints, [&](const json::value& t) {
      return text_in(t.as_object(), "key") == taint.key &&
             text_in(t.as_object(), "effect") == taint.effect;
    });
    if (taints.size() >= kMaxTaints) break;
    if (present || (added && std::ranges::count(*added, taint) > 0)) continue;
    json::object entry{{"key", taint.key}, {"effect", taint.effect}};
    if (!taint.value.empty()) entry["value"] = taint.value;
    taints.push_back(std::move(entry));
  }
  json::object patch;
  patch["metadata"].emplace_object()["annotations"].emplace_object()[nodes::kAddedTaints] =
      text.empty() ? json::value() : json::value(text);
  patch["spec"].emplace_object()["taints"] = std::move(taints);
  return json::serialize(patch);
}

}  // namespace kubus::controllers::nodelifecycle
