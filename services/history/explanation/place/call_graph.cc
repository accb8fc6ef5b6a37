#include "services/history/explanation/place/call_graph.h"

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/strings.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/explanation/record/scene.h"
#include "services/history/kept/gauges.h"

namespace kubus::explanation {

bool Hop::hides_errors() const {
  using enum calls::Protocol;
  const calls::Protocol protocol = timeline.sum().protocol;
  return service && (protocol == kUnknown || protocol == kHttp2 || protocol == kTls);
}

bool Hop::fails_with(std::initializer_list<calls::Failure> kinds) const {
  return worse && std::ranges::count(kinds, worse->failure) > 0;
}

CallGraph::CallGraph(Reader& reader, int64_t start, int64_t end, int64_t since)
    : reader_(reader),
      start_(start),
      end_(std::min(end, reader.now_ns() / kSecond)),
      since_(since) {}

const std::vector<Hop>& CallGraph::hops_in(const std::string& ns) {
  constexpr int64_t kBaselineSeconds = 600, kDaySeconds = 86'400;
  auto [entry, is_new] = hops_.try_emplace(ns);
  std::vector<Hop>& out = entry->second;
  if (!is_new || reader_.options().gauges == nullptr) return out;
  const int64_t since =
      std::clamp(start_ - kBaselineSeconds, end_ - kDaySeconds, end_ - requests::kRecentSeconds);
  auto measured = reader_.options().gauges->calls(
      ns,
      {.until_ns = reader_.now_ns(), .step_seconds = requests::kIntervalSeconds, .detailed = true},
      since / 60 * 60);
  if (!measured) {
    if (measured.error().code == Code::kForbidden) {
      unchecked_.insert("calls between Pods, because you may not list pods.metrics.k8s.io");
    } else if (measured.error().code != Code::kMethodNotAllowed) {
      unchecked_.insert("calls between Pods: " + measured.error().message);
    }
    return out;
  }
  measures_ = true;
  std::erase_if(measured->figures, [&](const calls::Figures& one) { return one.start <= since_; });
  for (const std::string& line : measured->missing) unchecked_.insert("the calls of " + line);
  for (const auto& [workload, timelines] : calls::timelines_in(measured->figures, end_)) {
    std::string_view name = workload;
    const schema::KindInfo* kind = reader_.kinds().by_user_word(take_until(&name, '/'));
    if (kind == nullptr) continue;
    for (const auto& [peer, timeline] : timelines) {
      out.push_back({.caller = {kind, ns, std::string(name)},
                     .peer = peer,
                     .timeline = timeline,
                     .worse = calls::worsening_of(timelines, peer, end_)});
      find_service(&out.back());
    }
  }
  return out;
}

void CallGraph::find_service(Hop* hop) {
  constexpr uint32_t kMaxServices = 2000;
  const schema::KindInfo& kind = schema::builtin_kind("", "services");
  calls::Peer& peer = hop->peer;
  if (peer.type == calls::PeerType::kService) hop->service = {&kind, hop->caller.ns, peer.name};
  if (peer.type != calls::PeerType::kAddress) return;
  if (!services_) {
    services_.emplace();
    // The address may lie outside the cluster, and then no right is missing.
    Reader quiet(reader_, reader_.options());
    constexpr int64_t kBeforeSeconds = 120;  // for a Service that was deleted
    for (const Revision at : {Revision(), reader_.revision_at(start_ - kBeforeSeconds)}) {
      for (const Object& one : quiet.list(kind, "", "", kMaxServices, at)) {
        const boost::json::object whole = json_of(one);
        for (const auto& address : array_in(object_in(whole, "spec"), "clusterIPs"))
          services_->emplace(bare_text(address), one.key());
      }
    }
    hides_services_ = quiet.lacks_rights();
  }
  if (auto found = services_->find(peer.name); found != services_->end()) {
    hop->service = found->second;
    peer = {calls::PeerType::kService, found->second.name + "." + found->second.ns, peer.port};
  }
}

Hops CallGraph::hops_from(const ObjectKey& workload) {
  Hops out;
  for (const Hop& hop : hops_in(workload.ns)) {
    if (hop.caller == workload) out.push_back(&hop);
  }
  return out;
}

Hops CallGraph::hops_beside(const Hop& hop) {
  Hops out;
  for (const Hop& other : hops_in(hop.caller.ns)) {
    if (other.peer == hop.peer && other.caller != hop.caller) out.push_back(&other);
  }
  return out;
}

std::set<ObjectKey> CallGraph::workloads_behind(const std::optional<ObjectKey>& service) {
  constexpr int64_t kBeforeSeconds = 30;
  constexpr uint32_t kMaxPods = 32;
  std::set<ObjectKey> out;
  if (!service) return out;
  for (const Revision at : {Revision(), reader_.revision_at(start_ - kBeforeSeconds)}) {
    const Object object = reader_.get(*service, at);
    const std::string labels = object ? diagnosis::selector_of(object) : "";
    if (labels.empty()) continue;
    for (const Object& pod :
         reader_.list(schema::builtin_kind("", "pods"), service->ns, labels, kMaxPods, at))
      out.insert(whole_of(reader_, pod));
    if (!out.empty()) break;
  }
  return out;
}

}  // namespace kubus::explanation
