#include "agents/machine/rotation/nodes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>

#include "agents/machine/join/membership.h"
#include "agents/machine/session/waiting.h"
#include "agents/machine/upgrade/order.h"
#include "bus/kit/informer.h"
#include "bus/kit/requests.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/options/program.h"
#include "schemas/lib/token/machine.h"

namespace kubus::machine {

Result<std::vector<std::string>> joined_nodes(Session& session,
                                              const std::vector<std::string>& members) {
  auto page = session.list_all(*credential_key("").kind, "", "", "");
  if (!page) return page.error();
  std::vector<std::string> out;
  for (const Object& credential : page->items) {
    if (std::ranges::count(members, credential.name()) != 0) continue;
    std::string_view release = credential.annotation(token::kReleaseAnnotation).value_or("");
    if (token::is_later_release(version(), release)) {
      return Error(Code::kConflict,
                   fmt::format("node {} has Kubus {}, which can't take part in a rotation; run "
                               "`kubus upgrade`, or remove the node",
                               credential.name(), release));
    }
    out.emplace_back(credential.name());
  }
  return out;
}

Result<std::vector<std::string>> order_nodes(Session& session, const char* order,
                                             const std::vector<std::string>& nodes,
                                             std::optional<bus::Duration> timeout) {
  constexpr auto kCheckNodesEvery = std::chrono::milliseconds(100);
  constexpr size_t kMaxNamed = 10;
  if (nodes.empty()) return nodes;
  std::string value = session.host().ports().random.uuid();
  for (const std::string& name : nodes) {
    if (Status s = set_annotation(session, node_key(name), order, value); !s) return s.error();
  }
  kit::Informer all(session.host().ports(), session.client(), {.kind = node_key("").kind});
  all.start();
  Deadline deadline(session, timeout);
  for (;;) {
    std::vector<std::string> busy, absent;
    for (const std::string& name : nodes) {
      Object node = all.find("", name);
      if (node && !node.annotation(order)) continue;
      bool ready =
          node && status_of_condition(node.as<core::v1::Node>()->status(), "Ready") == "True";
      (ready || !all.synced() ? busy : absent).push_back(name);
    }
    if (busy.empty()) return absent;
    if (pause(session, kCheckNodesEvery, deadline)) continue;
    if (session.interrupted()) return Error(Code::kTimeout, "interrupted");
    busy.resize(std::min(busy.size(), kMaxNamed));
    return Error(Code::kTimeout,
                 fmt::format("node {} doesn't confirm {}. If it has older programs, run `kubus "
                             "upgrade`; else read logs/machine.log and logs/kubelet.log there, "
                             "or remove the node",
                             fmt::join(busy, ", "), order));
  }
}

void withdraw_order(Session& session, const char* order, const std::vector<std::string>& nodes) {
  for (const std::string& name : nodes) {
    if (!set_annotation(session, node_key(name), order, "")) return;
  }
}

Status set_annotation(Session& session, const ObjectKey& key, std::string_view annotation,
                      const std::string& value) {
  boost::json::object annotations;
  annotations[annotation] = value.empty() ? boost::json::value() : boost::json::value(value);
  boost::json::object patch{{"metadata", {{"annotations", annotations}}}};
  auto answer = session.call(kit::merge_patch_request(key, boost::json::serialize(patch), {}));
  return answer || answer.error().code == Code::kNotFound ? Status() : Status(answer.error());
}

}  // namespace kubus::machine
