#include "services/cloud/nodes/nodes.h"

#include "services/cloud/nodes/plan.h"
#include "services/cloud/provider/nodes_json.h"
#include "services/common/kinds/guests/guests.h"

namespace kubus::cloud {
namespace {

// How often the provider is asked about new nodes and those that aren't ready, and about others.
constexpr bus::Duration kOften = std::chrono::seconds(5), kSeldom = std::chrono::minutes(5);

}  // namespace

Nodes::Nodes(Shared& shared, Provider& provider)
    : shared_(shared),
      provider_(provider),
      reconciler_(shared.ports, shared.client, {.name = "cloud-nodes"}, {&shared.nodes},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  shared_.nodes.on_change([this](const kit::Informer::Change& c) {
    bool news = !c.before || !c.now || is_ready(c.before) != is_ready(c.now) ||
                is_initialized(c.before) != is_initialized(c.now);
    const Object& any = c.now ? c.now : c.before;
    if (any && news) reconciler_.add(std::string(any.name()), revision_of(c));
  });
}

bus::Duration Nodes::interval(const Object& node) const {
  return is_initialized(node) && is_ready(node) ? kSeldom : kOften;
}

void Nodes::reconcile(kit::Pass& pass) {
  Object node = shared_.nodes.find("", pass.key());
  if (!node || node.terminating() || guests::is_guest(node)) return void(work_.erase(pass.key()));
  Work& work = work_[pass.key()];
  if (work.uid != node.uid()) work = {.uid = std::string(node.uid())};
  if (work.busy) return;
  if (work.answer) return act(pass, node, *std::exchange(work.answer, std::nullopt));
  bus::Duration left =
      work.asked ? interval(node) - (shared_.ports.clock.now() - *work.asked) : bus::Duration();
  left > bus::Duration() ? pass.again_after(left) : ask(node, work);
}

void Nodes::ask(const Object& node, Work& work) {
  work.busy = true;
  work.asked = shared_.ports.clock.now();
  std::string name(node.name());
  provider_.request("instance", {{"node", node_json(node)}},
                    [this, name, uid = work.uid](Result<boost::json::object> answer) {
                      auto at = work_.find(name);
                      if (at == work_.end() || at->second.uid != uid) return;
                      at->second.busy = false;
                      // A provider that knows no machines has nothing to add.
                      bool silent = !answer && answer.error().code == Code::kMethodNotAllowed;
                      if (silent) answer = boost::json::object();
                      if (answer) at->second.answer = *std::move(answer);
                      if (!answer) shared_.ports.log.warn(name + ": " + answer.error().message);
                      reconciler_.add(name);
                    });
}

void Nodes::act(kit::Pass& pass, const Object& node, const boost::json::object& answer) {
  pass.again_after(interval(node));
  auto plan = plan_node(node, answer);
  if (!plan) return shared_.ports.log.warn(pass.key() + ": " + plan.error().message);
  if (plan->remove) {
    shared_.recorder.normal(
        node, "DeletingNode",
        "Deleting node " + pass.key() + " because it does not exist in the cloud provider", "",
        pass.cause());
    return pass.remove(node.key(), node.uid());
  }
  if (!plan->patch.empty())
    pass.merge_patch(node.key(), plan->patch, "", node.uid(), node.revision());
  if (!plan->status_patch.empty())
    pass.merge_patch(node.key(), plan->status_patch, "status", node.uid());
}

}  // namespace kubus::cloud
