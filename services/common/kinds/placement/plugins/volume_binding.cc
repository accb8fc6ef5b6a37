// Persistent volumes: places Pods where theirs are, or can be. For claims that wait for their first
// consumer, it reserves an existing volume or selects the node for a new one, and the Pod is bound
// once the volume controller has bound the claims.
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <map>
#include <memory>

#include "bus/kit/requests.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/placement/plugins/plugin.h"
#include "services/common/kinds/placement/plugins/room_phrases.h"
#include "services/common/kinds/placement/plugins/volume_claims.h"

namespace kubus::scheduler {
namespace {

namespace json = boost::json;

constexpr bus::Duration kMaxWait = std::chrono::minutes(10);

// The patches that make the volume controller bind the claims: a reservation of the volume, or the
// node for a new one.
wire::RequestT binding_request(const std::vector<VolumeClaims::Choice>& choices,
                               const std::string& node, const StepContext& context) {
  wire::RequestT out;
  out.atomic = true;
  for (const VolumeClaims::Choice& c : choices) {
    const Object& target = c.volume ? c.volume : c.claim;
    json::object body{{"metadata", {{"annotations", {{storage::kSelectedNode, node}}}}}};
    if (c.volume)
      body = {{"metadata", {{"annotations", {{storage::kBoundByController, "yes"}}}}},
              {"spec",
               {{"claimRef",
                 {{"apiVersion", "v1"},
                  {"kind", "PersistentVolumeClaim"},
                  {"namespace", c.claim.ns()},
                  {"name", c.claim.name()},
                  {"uid", c.claim.uid()}}}}}};
    kit::WriteOptions options;
    options.uid = target.uid();
    options.return_object = false;
    // Others may reserve the volume at the same time.
    if (c.volume) options.revision = target.revision();
    auto one = kit::merge_patch_request(target.key(), json::serialize(body), options);
    out.operations.push_back(std::move(one.operations.front()));
  }
  kit::WriteOptions options;
  options.fence = context.fence;
  options.cause = context.cause;
  kit::stamp(options, &out);
  return out;
}

class VolumeBinding final : public PluginWith<VolumeNeeds> {
 public:
  VolumeBinding()
      : PluginWith({.name = "VolumeBinding", .retry_on = kNodeAdded | kLabels | kClaims}) {}

  bool read(const Object& pod, Names&, VolumeNeeds* out) const override {
    for (const storage::PodClaim& c : storage::claims_of(pod)) {
      out->claims.push_back(std::string(pod.ns()) + "/" + c.name);
      out->owners.emplace_back(c.ephemeral ? pod.uid() : "");
    }
    return !out->claims.empty();
  }

  // ---- filter ----
  bool filters(const Demand& demand) const override { return part(demand) != nullptr; }
  std::string refusal(const Demand& demand) const override {
    return claims_.refusal(*part(demand), demand.serial);
  }
  bool fits(const Demand& demand, NodeRef node) const override {
    return claims_.refusal(*part(demand), demand.serial).empty() &&
           claims_.check(*part(demand), demand.serial, node) == VolumeClaims::Verdict::kFits;
  }
  void explain(const Demand& demand, NodeRef node, Reasons* out) const override {
    switch (claims_.check(*part(demand), demand.serial, node)) {
      case VolumeClaims::Verdict::kFits:
        break;
      case VolumeClaims::Verdict::kConflict:
        return out->push_back(phrase::kVolumeElsewhere);
      case VolumeClaims::Verdict::kNoVolume:
        return out->push_back("node(s) didn't find available persistent volumes to bind");
      case VolumeClaims::Verdict::kInUse:
        return out->push_back(std::string(kInUseReason));
      case VolumeClaims::Verdict::kNoRoom:
        return out->push_back("node(s) did not have enough free storage");
      case VolumeClaims::Verdict::kNoPool:
        return out->push_back(phrase::kNoPool);
      case VolumeClaims::Verdict::kPoolReserved:
        return out->push_back(phrase::kPoolReserved);
      case VolumeClaims::Verdict::kTooMany:
        return out->push_back("node(s) exceed max volume count");
    }
  }

  // ---- score: a new volume prefers a pool that has room for its entire size ----
  bool scores(const Demand& demand) const override { return part(demand) != nullptr; }
  int64_t score(const Demand& demand, NodeRef node) const override {
    const double fit = claims_.pool_fit(*part(demand), demand.serial, node.text(node.facts().name));
    return static_cast<int64_t>(fit * kMaxScore);
  }

  // ---- state ----
  std::vector<const schema::KindInfo*> follows() const override {
    return {&schema::builtin_kind("", "persistentvolumeclaims"),
            &schema::builtin_kind("", "persistentvolumes"),
            &schema::builtin_kind("storage.k8s.io", "storageclasses"),
            &schema::builtin_kind("storage.k8s.io", "csidrivers"),
            &schema::builtin_kind("storage.k8s.io", "csinodes"),
            &schema::builtin_kind("storage.k8s.io", "csistoragecapacities"),
            &schema::builtin_kind("kubus.io", "volumemoves"),
            &schema::builtin_kind("kubus.io", "volumereverts"),
            &schema::builtin_kind("", "nodes"),
            &schema::builtin_kind("", "pods")};
  }
  void on_object(const Object& before, const Object& now) override {
    if (claims_.on_object(before, now)) state_changed();
    if ((now ? now : before).kind().builtin_resource() != "persistentvolumeclaims") return;
    std::string key = namespaced_name(now ? now : before);
    for (auto& [uid, waiting] : waiting_) {
      if (waiting.claims.contains(key)) review(uid);
    }
  }

  // ---- between the decision and the binding ----
  bool claims(const Demand& demand) const override { return part(demand) != nullptr; }

  Status reserve(const Assignment& a) override {
    std::string uid(a.pod.uid());
    auto chosen = claims_.reserve(*part(*a.demand), uid, a.node);
    if (!chosen) return chosen.error();
    choices_[uid] = *std::move(chosen);
    state_changed();
    return {};
  }

  void unreserve(const Assignment& a) override {
    std::string uid(a.pod.uid());
    claims_.release(uid);
    choices_.erase(uid);
    waiting_.erase(uid);
    state_changed();
  }

  void before_binding(const Assignment& a, const StepContext& context,
                      std::function<void(Status)> done) override {
    std::string uid(a.pod.uid());
    auto choices = std::exchange(choices_[uid], {});
    choices_.erase(uid);
    if (choices.empty()) return done({});
    Waiting& waiting = waiting_[uid];
    waiting.clock = &context.ports.clock;
    waiting.node = a.node;
    waiting.done = std::move(done);
    for (const VolumeClaims::Choice& c : choices)
      waiting.claims[namespaced_name(c.claim)] = {std::string(c.claim.uid()), !c.volume, {}};
    finish_after(uid, kMaxWait, Error(Code::kTimeout, "binding volumes: the claims weren't bound"));
    context.client.call(binding_request(choices, a.node, context),
                        lifetime_.bind([this, uid, choices](const Result<kit::Answer>& answer) {
                          on_written(uid, choices, answer);
                        }));
  }

 private:
  struct Wanted {
    std::string uid;
    bool selects_node = false;
    Revision written;  // 0: not yet
  };
  // A Pod whose claims are being bound.
  struct Waiting {
    bus::Clock* clock = nullptr;
    std::string node;
    std::map<std::string, Wanted> claims;  // by key
    std::function<void(Status)> done;
    std::unique_ptr<bus::Timer> timer;
  };

  void on_written(const std::string& uid, const std::vector<VolumeClaims::Choice>& choices,
                  const Result<kit::Answer>& answer) {
    auto at = waiting_.find(uid);
    if (at == waiting_.end()) return;
    if (!answer) return finish_after(uid, {}, answer.error());
    for (size_t i = 0; i < choices.size(); ++i) {
      if (Status s = kit::status_of(answer->outcome(i)); !s) return finish_after(uid, {}, s);
      at->second.claims[namespaced_name(choices[i].claim)].written =
          Revision(answer->outcome(i).revision());
    }
    review(uid);
  }

  // Ends the wait if all claims are bound, or one can't be any more.
  void review(const std::string& uid) {
    const Waiting& waiting = waiting_.at(uid);
    bool all = true;
    for (const auto& [key, wanted] : waiting.claims) {
      Object claim = claims_.claim(key);
      if (!claim || claim.uid() != wanted.uid)
        return finish_after(uid, {}, Error(Code::kNotFound, "the claim " + key + " was deleted"));
      if (storage::is_bound(claim)) continue;
      all = false;
      bool seen = wanted.selects_node && wanted.written && claim.revision() >= wanted.written;
      if (seen && claim.annotation(storage::kSelectedNode) != waiting.node)
        return finish_after(uid, {},
                            Error(Code::kConflict, "the selected node of " + key + " was reset"));
    }
    if (all) finish_after(uid, {}, {});
  }

  // Not at once: the engine may be handling an event. Replaces an earlier call for the Pod.
  void finish_after(const std::string& uid, bus::Duration delay, const Status& status) {
    Waiting& waiting = waiting_.at(uid);
    waiting.timer = waiting.clock->after(delay, [this, uid, status] {
      auto entry = waiting_.extract(uid);
      if (!entry.empty()) entry.mapped().done(status);
    });
  }

  VolumeClaims claims_;
  std::map<std::string, std::vector<VolumeClaims::Choice>> choices_;  // by uid of the Pod
  std::map<std::string, Waiting> waiting_;                            // by uid of the Pod
  Lifetime lifetime_;
};

}  // namespace

std::unique_ptr<Plugin> volume_binding() {
  return std::make_unique<VolumeBinding>();
}

}  // namespace kubus::scheduler
