#include "services/gateway/remote/usage_relay.h"

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::gateway {
namespace {

constexpr size_t kMaxWaitingQueries = 10'000, kMaxRunningQueries = 64;
constexpr bus::Duration kKubeletPatience = std::chrono::seconds(3);

boost::json::value permitted_part(const boost::json::value& stats, std::string_view resource,
                                  std::string_view ns) {
  if (resource == "nodes") {
    const boost::json::value& node = value_in(stats, "node");
    return node.is_null() ? boost::json::object() : boost::json::object{{"node", node}};
  }
  boost::json::array pods;
  for (const boost::json::value& pod : array_in(stats, "pods")) {
    if (ns.empty() || text_in(pod, "namespace") == ns) pods.push_back(pod);
  }
  return boost::json::object{{"pods", std::move(pods)}};
}

}  // namespace

bool UsageRelay::relay(uint32_t number, std::string_view request) {
  if (request.size() > 4 * remote::kMaxNameBytes || waiting_.size() >= kMaxWaitingQueries)
    return false;
  boost::system::error_code ignored;
  boost::json::value value = boost::json::parse(request, ignored);
  std::string scope = string_in(value, "scope");
  size_t slash = scope.find('/');
  Query query{number, string_in(value, "node"), scope.substr(0, slash),
              slash == std::string::npos ? "" : scope.substr(slash + 1)};
  if (query.node.empty() || query.node.size() > remote::kMaxNameBytes ||
      (scope != "nodes" && query.resource != "pods"))
    return false;
  waiting_.push_back(std::move(query));
  resume();
  return true;
}

void UsageRelay::resume() {
  while (!waiting_.empty() && running_.size() < kMaxRunningQueries && peer_.has_room()) {
    Query query = std::move(waiting_.front());
    waiting_.pop_front();
    uint64_t id = ++last_id_;
    running_[id] = nullptr;
    const schema::KindInfo& kind = schema::builtin_kind("metrics.k8s.io", query.resource);
    wire::RequestT list = kit::request_for(wire::Verb::List, {&kind, query.ns, ""});
    list.operations[0]->limit = 1;
    peer_.call(std::move(list), lifetime_.bind([this, id, query](const Result<kit::Answer>& reply) {
      on_authorized(id, query, reply ? kit::status_of(reply->outcome()) : Status(reply.error()));
    }));
  }
}

void UsageRelay::on_authorized(uint64_t id, const Query& query, const Status& status) {
  if (!status)
    return answer(id, query.number, boost::json::object{{"error", status.error().message}});
  running_[id] = std::make_unique<usage::StatsRequest>(
      peer_.ports, peer_.client, usage::StatsRequest::To{"kubelet", {query.node}}, kKubeletPatience,
      [this, id, query](usage::Stats stats) {
        answer(id, query.number, permitted_part(stats[query.node], query.resource, query.ns));
      });
}

void UsageRelay::answer(uint64_t id, uint32_t number, const boost::json::value& value) {
  peer_.send(remote::FrameType::kUsage, number, boost::json::serialize(value));
  running_.erase(id);
  resume();
}

}  // namespace kubus::gateway
