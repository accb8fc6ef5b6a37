#include "services/common/kinds/usage/usage.h"

#include "schemas/lib/base/json_fields.h"

namespace kubus::usage {
namespace {

namespace json = boost::json;

// A kubelet that hasn't measured for a while needs a second.
constexpr bus::Duration kPatience = std::chrono::seconds(3);
constexpr bus::Duration kSilence = std::chrono::seconds(30);

int64_t integer_in(const json::value& v, std::string_view name) {
  return static_cast<int64_t>(number_in(v, name));
}

PodUsage read_pod(const json::value& v) {
  PodUsage pod{string_in(v, "namespace"), string_in(v, "name"), integer_in(v, "windowMs"), {}};
  for (const json::value& c : array_in(v, "containers")) {
    ContainerUsage container{string_in(c, "name"), {}, integer_in(c, "memoryBytes")};
    if (c.is_object() && c.as_object().contains("cpuMilli"))
      container.cpu_milli = integer_in(c, "cpuMilli");
    pod.containers.push_back(std::move(container));
  }
  return pod;
}

}  // namespace

NodeUsage read_usage(const std::string& node, const json::value& answer) {
  NodeUsage out;
  out.node = node;
  out.at_ms = integer_in(answer, "atMs");
  if (const json::value* own = answer.as_object().if_contains("node")) {
    out.window_ms = integer_in(*own, "windowMs");
    out.cpu_milli = integer_in(*own, "cpuMilli");
    out.memory_bytes = integer_in(*own, "memoryBytes");
  }
  for (const json::value& pod : array_in(answer, "pods")) out.pods.push_back(read_pod(pod));
  return out;
}

void UsageReader::read(const std::vector<std::string>& nodes, Done done) {
  bus::Instant now = ports_.clock.now();
  std::erase_if(silent_, [&](const auto& s) { return s.second <= now; });
  StatsRequest::To to{"kubelet", nodes, {}};
  for (const auto& [node, until] : silent_) to.unreliable.insert(node);
  uint64_t id = ++last_id_;
  pending_[id] = {std::make_unique<StatsRequest>(
                      ports_, client_, std::move(to), kPatience,
                      [this, id, nodes](const Stats& stats) { on_stats(id, nodes, stats); }),
                  std::move(done), now + kPatience};
}

void UsageReader::on_stats(uint64_t id, const std::vector<std::string>& nodes, const Stats& stats) {
  Pending pending = std::move(pending_.extract(id).mapped());
  bus::Instant now = ports_.clock.now();
  std::vector<NodeUsage> out;
  for (const std::string& node : nodes) {
    auto found = stats.find(node);
    if (found == stats.end()) {
      if (now >= pending.deadline) silent_.try_emplace(node, now + kSilence);
    } else {
      silent_.erase(node);
      out.push_back(read_usage(node, found->second));
    }
  }
  pending.done(std::move(out));
}

}  // namespace kubus::usage
