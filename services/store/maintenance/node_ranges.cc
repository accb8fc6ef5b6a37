#include "services/store/maintenance/node_ranges.h"

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/host/node/pod_range.h"
#include "services/store/allocator/each_object.h"
#include "services/store/maintenance/own_requests.h"

namespace kubus::store {
namespace {

// A full disk can refuse a patch.
constexpr bus::Duration kPatchNodesAgain = std::chrono::seconds(2);
constexpr size_t kNodesInRequest = 64;

std::string pod_network_in(const View& view) {
  const schema::KindInfo& kind = schema::builtin_kind("", "namespaces");
  Stored cluster = view.find(kind, "", "kube-system");
  if (!cluster) return "";
  return std::string(
      cluster.object(kind).annotation(pod_network::kPodNetworkAnnotation).value_or(""));
}

}  // namespace

NodeRanges::NodeRanges(bus::Ports ports, State& state, Intake& intake, ClusterAllocator& allocator)
    : ports_(ports), state_(state), intake_(intake), allocator_(allocator) {}

void NodeRanges::start() {
  stop();
  started_ = true;
  View view = state_.latest();
  added_ = added_pod_ranges(view);
  network_ = pod_network_in(view);
  allocator_.rebuild(view);
  each_object(view, schema::builtin_kind("", "nodes"), [this](const Object& node) { note(node); });
  arm({});
}

void NodeRanges::stop() {
  started_ = false;
  timer_.reset();
  waiting_.clear();
  outdated_.clear();
}

void NodeRanges::on_published(const Committed& committed) {
  static const schema::KindInfo &kNodes = schema::builtin_kind("", "nodes"),
                                &kNamespaces = schema::builtin_kind("", "namespaces");
  if (!started_) return;
  for (const Published& p : committed.events) {
    if (*p.kind == kNamespaces && p.name == "kube-system" &&
        (added_pod_ranges(state_.latest()) != added_ ||
         pod_network_in(state_.latest()) != network_))
      return start();
    if (*p.kind != kNodes) continue;
    if (p.type == ChangeType::kDeleted) {
      waiting_.erase(std::string(p.name));
      outdated_.erase(std::string(p.name));
    } else if (const auto* bytes = flatbuffers::GetRoot<wire::Event>(p.event.data())->object()) {
      note(Object::trusted(kNodes, p.event.part({bytes->data(), bytes->size()})));
    }
    arm({});
  }
}

void NodeRanges::note(const Object& node) {
  auto set = [name = std::string(node.name())](auto* names, bool in) {
    in ? void(names->insert(name)) : void(names->erase(name));
  };
  set(&waiting_,
      !agents::pod_range_of(node, ip::Family::kV4) && !agents::pod_range_of(node, ip::Family::kV6));
  set(&outdated_,
      node.annotation(pod_network::kAddedRangesAnnotation).value_or("") != added_ ||
          (!network_.empty() && node.annotation(pod_network::kPodNetworkAnnotation) != network_));
}

void NodeRanges::arm(bus::Duration delay) {
  bool due = !outdated_.empty() || (!waiting_.empty() && allocator_.room_for_nodes() > 0);
  if (due && !timer_) timer_ = ports_.clock.after(delay, [this] { patch_nodes(); });
}

// Any patch gives a Node a range if it has none.
void NodeRanges::patch_nodes() {
  timer_.reset();
  std::vector<std::string> names(outdated_.begin(), outdated_.end());
  uint64_t room = allocator_.room_for_nodes();
  for (auto name = waiting_.begin(); name != waiting_.end() && room > 0; ++name, --room) {
    if (!outdated_.contains(*name)) names.push_back(*name);
  }
  for (size_t at = 0; at < names.size(); at += kNodesInRequest) {
    auto part = std::span(names).subspan(at, std::min(kNodesInRequest, names.size() - at));
    intake_.push_own(
        annotate_nodes(part, pod_network::kAddedRangesAnnotation, added_, ports_.random.uuid()));
    if (network_.empty()) continue;
    intake_.push_own(
        annotate_nodes(part, pod_network::kPodNetworkAnnotation, network_, ports_.random.uuid()));
  }
  arm(kPatchNodesAgain);
}

}  // namespace kubus::store
