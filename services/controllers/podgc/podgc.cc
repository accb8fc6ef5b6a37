// Deletes Pods that no kubelet will: those on deleted nodes, terminating ones without a node or on
// a node that is out of service, and the oldest finished ones beyond a limit. Loop thread only.
#include <boost/json/object.hpp>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/pods/pods.h"
#include "services/controllers/controller.h"
#include "services/controllers/podgc/plan.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers::podgc {
namespace {

namespace json = boost::json;

constexpr size_t kPodsPerRequest = 128;

void add_removal(wire::RequestT* request, const ObjectKey& key, std::string_view uid) {
  kit::WriteOptions options;
  options.uid = uid;
  auto one = kit::delete_request(key, 0, options);
  request->operations.push_back(std::move(one.operations.front()));
}

// A Pod that a finalizer keeps shows that it failed, and why, so that its Job can count it.
// `disruption`: the message of DisruptionTarget; "" : the Pod wasn't disrupted.
void add_end(wire::RequestT* request, const Object& pod, std::string_view disruption, int64_t now) {
  if (!pods::is_finished(pod)) {
    json::object status{{"phase", "Failed"}};
    if (!disruption.empty()) {
      status["conditions"] = json::array{json::object{{"type", "DisruptionTarget"},
                                                      {"status", "True"},
                                                      {"reason", "DeletionByPodGC"},
                                                      {"message", disruption},
                                                      {"lastTransitionTime", time_text(now)}}};
    }
    kit::WriteOptions options;
    options.subresource = "status";
    options.uid = pod.uid();
    options.return_object = false;
    auto one = kit::merge_patch_request(
        pod.key(), json::serialize(json::object{{"status", std::move(status)}}), options);
    one.operations.front()->patch_type = wire::PatchType::Strategic;
    request->operations.push_back(std::move(one.operations.front()));
  }
  add_removal(request, pod.key(), pod.uid());
}

}  // namespace

class PodGc : public Controller {
 public:
  explicit PodGc(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override;

 private:
  // A node that has Pods but doesn't exist.
  struct MissingNode {
    bus::Instant since;
    bool looking_up = false, confirmed = false;
  };
  void on_pod(const kit::Informer::Change& change);
  void on_node(const kit::Informer::Change& change);
  void reconcile_pod(kit::Pass& pass);
  void reconcile_node(kit::Pass& pass);
  void confirm(const std::string& node);
  void reconcile_finished(kit::Pass& pass);

  bus::Ports ports_;
  kit::Client& client_;
  bus::Duration grace_;  // a deleted node may return
  kit::Informer& nodes_;
  kit::Informer& pods_;
  ObjectIndex& bound_;
  Finished finished_;
  std::map<std::string, MissingNode, std::less<>> missing_;
  kit::Reconciler pod_reconciler_, node_reconciler_, finished_reconciler_;
  Lifetime lifetime_;
};

PodGc::PodGc(Shared& shared)
    : ports_(shared.ports),
      client_(shared.client),
      grace_(shared.settings.node_grace),
      nodes_(shared.informers.of("", "nodes")),
      pods_(shared.informers.of("", "pods")),
      bound_(shared.informers.index("", "pods")),
      finished_(shared.settings.max_finished_pods),
      pod_reconciler_(shared.ports, shared.client, {.name = "podgc"}, {&nodes_, &pods_},
                      [this](kit::Pass& pass) { reconcile_pod(pass); }),
      node_reconciler_(shared.ports, shared.client, {.name = "podgc-nodes"}, {&nodes_, &pods_},
                       [this](kit::Pass& pass) { reconcile_node(pass); }),
      finished_reconciler_(shared.ports, shared.client, {.name = "podgc-finished"}, {&pods_},
                           [this](kit::Pass& pass) { reconcile_finished(pass); }) {
  pods_.on_change([this](const kit::Informer::Change& c) { on_pod(c); });
  nodes_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
}

void PodGc::set_fence(std::optional<kit::Fence> fence) {
  pod_reconciler_.set_fence(fence);
  node_reconciler_.set_fence(fence);
  finished_reconciler_.set_fence(std::move(fence));
}

// ---- events ----

void PodGc::on_pod(const kit::Informer::Change& change) {
  if (change.before) finished_.erase(change.before);
  if (!change.now) return;
  const Object& pod = change.now;
  finished_.put(pod);
  if (finished_.excess()) finished_reconciler_.add("all", revision_of(change));
  std::string_view name = node_of(pod);
  Object node = name.empty() ? Object() : nodes_.find("", name);
  if (decide(pod, node) != Verdict::kKeep) pod_reconciler_.add(key_of(pod), revision_of(change));
  // Reconciling waits until the first list of nodes is complete.
  if (!name.empty() && !node) node_reconciler_.add(std::string(name), revision_of(change));
}

void PodGc::on_node(const kit::Informer::Change& change) {
  if (!change.now) {
    if (change.before) node_reconciler_.add(std::string(change.before.name()), revision_of(change));
    return;
  }
  std::string name(change.now.name());
  missing_.erase(name);
  for (const Object& pod : bound_.on_node(name)) {
    if (decide(pod, change.now) != Verdict::kKeep)
      pod_reconciler_.add(key_of(pod), revision_of(change));
  }
}

// ---- actions ----

void PodGc::reconcile_pod(kit::Pass& pass) {
  Object pod = find(pods_, pass.key());
  if (!pod) return;
  std::string_view name = node_of(pod);
  Object node = name.empty() ? Object() : nodes_.find("", name);
  Verdict verdict = decide(pod, node);
  if (verdict == Verdict::kKeep) return;
  wire::RequestT request;
  add_end(&request, pod, verdict == Verdict::kOutOfService ? "PodGC: node is out of service" : "",
          ports_.clock.wall_seconds());
  pass.send(std::move(request));
}

void PodGc::reconcile_node(kit::Pass& pass) {
  if (nodes_.find("", pass.key()) || !bound_.any_on(pass.key())) {
    missing_.erase(pass.key());
    return;
  }
  bus::Instant now = ports_.clock.now();
  MissingNode& missing = missing_.try_emplace(pass.key(), MissingNode{now}).first->second;
  if (now - missing.since < grace_) return pass.again_after(grace_ - (now - missing.since));
  if (!missing.confirmed) return confirm(pass.key());
  std::vector<Object> pods = bound_.on_node(pass.key());
  for (size_t from = 0; from < pods.size(); from += kPodsPerRequest) {
    wire::RequestT request;
    for (size_t i = from; i < std::min(pods.size(), from + kPodsPerRequest); ++i) {
      add_end(&request, pods[i], "PodGC: node no longer exists", ports_.clock.wall_seconds());
    }
    pass.send(std::move(request));
  }
}

// Confirms with the store that the node is gone: the cache may be behind.
void PodGc::confirm(const std::string& node) {
  MissingNode& missing = missing_[node];
  if (std::exchange(missing.looking_up, true)) return;
  client_.get({nodes_.options().kind, "", node}, lifetime_.bind([this, node](Result<Object> found) {
    auto at = missing_.find(node);
    if (at == missing_.end()) return;
    at->second.looking_up = false;
    at->second.confirmed = !found && found.error().code == Code::kNotFound;
    if (!at->second.confirmed) at->second.since = ports_.clock.now();
    node_reconciler_.add(node);
  }));
}

void PodGc::reconcile_finished(kit::Pass& pass) {
  size_t left = std::min(finished_.excess(), kPodsPerRequest);
  wire::RequestT request;
  for (const Finished::Entry& e : finished_.oldest_first()) {
    if (left == 0) break;
    Object pod = pods_.find(e.ns, e.name);
    if (!pod) continue;
    add_removal(&request, pod.key(), pod.uid());
    --left;
  }
  pass.send(std::move(request));
  if (finished_.excess()) pass.again_after(std::chrono::milliseconds(1));
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<PodGc>(shared);
}

}  // namespace kubus::controllers::podgc
