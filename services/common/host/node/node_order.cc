#include "services/common/host/node/node_order.h"

#include <utility>

namespace kubus::agents {

NodeOrder::NodeOrder(bus::Clock& clock, kit::Client& client, const char* annotation, Start start)
    : clock_(clock), client_(client), annotation_(annotation), start_(std::move(start)) {}

void NodeOrder::on_node(const Object& node) {
  std::string order(node ? node.annotation(annotation_).value_or("") : "");
  node_ = order.empty() ? Object() : node;
  if (std::exchange(order_, order) == order || order.empty()) return;
  start_([this, order] { confirm(order); });
}

// The precondition keeps a later order from being removed.
void NodeOrder::confirm(const std::string& order) {
  static constexpr auto kConfirmAgainAfter = std::chrono::milliseconds(500);
  if (order != order_) return;
  client_.merge_patch(
      node_.key(), std::string(R"({"metadata":{"annotations":{")") + annotation_ + R"(":null}}})",
      {.revision = node_.revision(), .return_object = false},
      lifetime_.bind([this, order](const Result<Object>& answer) {
        if (answer || order != order_) return;
        retry_ = clock_.after(kConfirmAgainAfter, [this, order] { confirm(order); });
      }));
}

}  // namespace kubus::agents
