#include "services/controllers/removal_order.h"

#include <algorithm>
#include <map>
#include <string>
#include <tuple>

#include "schemas/meta/v1/meta_generated.h"
#include "services/controllers/pods.h"

namespace kubus::controllers {
namespace {

int phase_rank(const Object& pod) {
  std::string phase = pod.field("status.phase").value_or("");
  return phase == "Running" ? 2 : phase == "Unknown" ? 1 : 0;
}

}  // namespace

void sort_for_removal(std::vector<Object>* pods, int64_t now) {
  std::map<std::string_view, int> on_node;
  for (const Object& p : *pods) ++on_node[node_of(p)];
  auto rank = [&](const Object& p) {
    std::string_view node = node_of(p);
    auto since = ready_since(p);
    return std::make_tuple(!node.empty(), phase_rank(p), since.has_value(), deletion_cost(p),
                           -on_node[node], since ? now - *since : 0, -restarts(p),
                           -p.meta().creation_timestamp().value_or(0), std::string(p.name()));
  };
  std::vector<std::pair<decltype(rank(pods->front())), Object>> ranked;
  for (Object& p : *pods) ranked.emplace_back(rank(p), std::move(p));
  std::sort(ranked.begin(), ranked.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  pods->clear();
  for (auto& [r, p] : ranked) pods->push_back(std::move(p));
}

}  // namespace kubus::controllers
