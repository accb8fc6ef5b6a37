#include "services/controllers/nodelifecycle/eviction.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/controllers/nodelifecycle/plan.h"
#include "services/controllers/taints.h"
#include "services/controllers/values.h"

namespace kubus::controllers::nodelifecycle {
namespace {

namespace json = boost::json;

// Ten years: doesn't overflow in nanoseconds.
constexpr int64_t kMaxSeconds = int64_t{10} * 365 * 24 * 3600;

const core::v1::Toleration* toleration_of(const Object& pod, const EvictingTaint& taint) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec || !spec->tolerations()) return nullptr;
  for (const auto* t : *spec->tolerations()) {
    if (tolerates(*t, taint.key, taint.value, "NoExecute")) return t;
  }
  return nullptr;
}

}  // namespace

void TaintAges::update(const Object& node, bus::Instant now, int64_t wall_seconds) {
  std::vector<Seen> seen;
  const auto* spec = node.as<core::v1::Node>()->spec();
  auto known = nodes_.find(node.name());
  for (size_t i = 0; spec && spec->taints() && i < spec->taints()->size(); ++i) {
    const auto* t = spec->taints()->Get(i);
    if (text_of(t->effect()) != "NoExecute") continue;
    Seen fresh{t->time_added() ? std::optional<int64_t>(*t->time_added()) : std::nullopt,
               {std::string(text_of(t->key())), std::string(text_of(t->value())), now}};
    int64_t age =
        std::clamp<int64_t>(wall_seconds - fresh.added.value_or(wall_seconds), 0, kMaxSeconds);
    fresh.taint.since = now + -std::chrono::seconds(age);
    if (known != nodes_.end()) {
      for (const Seen& s : known->second) {
        if (s.added == fresh.added && s.taint.key == fresh.taint.key) {
          fresh.taint.since = s.taint.since;
        }
      }
    }
    seen.push_back(std::move(fresh));
  }
  if (seen.empty()) return forget(node.name());
  nodes_[std::string(node.name())] = std::move(seen);
}

void TaintAges::forget(std::string_view node) {
  auto at = nodes_.find(node);
  if (at != nodes_.end()) nodes_.erase(at);
}

std::vector<EvictingTaint> TaintAges::of(std::string_view node) const {
  std::vector<EvictingTaint> out;
  auto at = nodes_.find(node);
  if (at == nodes_.end()) return out;
  for (const Seen& s : at->second) out.push_back(s.taint);
  return out;
}

bool applies(const EvictingTaint& taint, Presence presence) {
  if (taint.key == kUnreachable) return presence == Presence::kSilent;
  if (taint.key == kNotReady) return presence != Presence::kUnknown;
  return true;
}

std::optional<bus::Instant> eviction_time(const Object& pod,
                                          const std::vector<EvictingTaint>& taints) {
  std::optional<bus::Instant> out;
  for (const EvictingTaint& taint : taints) {
    const auto* t = toleration_of(pod, taint);
    if (t && !t->toleration_seconds()) continue;
    int64_t tolerated = t ? std::clamp<int64_t>(*t->toleration_seconds(), 0, kMaxSeconds) : 0;
    bus::Instant at = taint.since + std::chrono::seconds(tolerated);
    if (!out || at < *out) out = at;
  }
  return out;
}

std::string condition_patch(const Object& pod, std::vector<json::object> conditions, int64_t now) {
  json::object status = part_of(pod, "status");
  json::array list = array_in(status, "conditions");
  for (json::object& c : conditions) {
    auto same = std::find_if(list.begin(), list.end(), [&](const json::value& v) {
      return v.is_object() && text_in(v.get_object(), "type") == text_in(c, "type");
    });
    bool changes =
        same == list.end() || text_in(same->get_object(), "status") != text_in(c, "status");
    c["lastTransitionTime"] =
        changes ? json::value(time_text(now)) : same->get_object()["lastTransitionTime"];
    if (same == list.end()) {
      list.push_back(std::move(c));
    } else {
      *same = std::move(c);
    }
  }
  return json::serialize(json::object{{"status", json::object{{"conditions", std::move(list)}}}});
}

json::object not_ready_condition() {
  return {{"type", "Ready"},
          {"status", "False"},
          {"reason", "NodeNotReady"},
          {"message", "Node stopped posting status."}};
}

json::object disruption_condition(std::string_view reason, std::string_view message) {
  return {
      {"type", "DisruptionTarget"}, {"status", "True"}, {"reason", reason}, {"message", message}};
}

wire::RequestT eviction_request(const Object& pod, std::vector<boost::json::object> conditions,
                                int64_t now) {
  // One transaction: a Job must not count the Pod without its condition.
  kit::WriteOptions options;
  options.uid = pod.uid();
  auto removal = kit::delete_request(pod.key(), std::nullopt, options);
  options.subresource = "status";
  auto request = kit::merge_patch_request(
      pod.key(), condition_patch(pod, std::move(conditions), now), options);
  request.operations.push_back(std::move(removal.operations.front()));
  request.atomic = true;
  return request;
}

}  // namespace kubus::controllers::nodelifecycle
