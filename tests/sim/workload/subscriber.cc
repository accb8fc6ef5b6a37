// A person with a Subscription. BridgeRules checks what its target receives.
#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "tests/sim/cluster/bridge_targets.h"
#include "tests/sim/workload/user.h"

namespace kubus::sim {
namespace {

// Changes the Subscription, and deletes and restores the RoleBinding that gives the right to it.
class Subscriber : public User {
 public:
  Subscriber(Stage& stage, const Step& step)
      : User(stage, "subscriber-" + step.name(), step, "gateway"),
        route_(*std::ranges::find(stage.cluster.spec().routes, step.name(), &RouteSpec::name)),
        binding_(key("rbac.authorization.k8s.io", "rolebindings", "default", name_)) {
    stage.chronicle.listen([this](const kit::EventView& event, const Object&) {
      if (event->type() != wire::EventType::Deleted || key_of(event.event()) != binding_) return;
      revoked_at_ = event.revision();
      if (stopped_) grant();
    });
    grant();
    start();
  }

  void stop() override {
    User::stop();
    if (!stage_.chronicle.find(binding_)) grant();
  }

  void check_end() override {
    Object subscription = stage_.chronicle.find(subscription_of(route_));
    if (!subscription || subscription.field("status.state") != "Active")
      stage_.story.wrong("subscriptions", route_.name + " isn't active in the end");
  }

 private:
  void act() override {
    if (under_way_ > 0) return;
    if (!stage_.chronicle.find(binding_)) return grant();
    if (!stage_.chronicle.find(subscription_of(route_)) || ports_.random.below(2) == 0)
      return subscribe();
    call(by("administrator", "system:masters", kit::delete_request(binding_, std::nullopt, {})),
         [](const auto&) {});
  }

  void subscribe() {
    std::string text = fmt::format(R"({{"spec":{{"kinds":["{}"],
      "target":{{"type":"Webhook","url":"http://example.com/","batch":{}}}}}}})",
                                   route_.kind->qualified_resource(), 1 + ports_.random.below(20));
    call(by(name_, "people", apply_request({{subscription_of(route_), text}})), [](const auto&) {});
  }

  // First checks that nothing has arrived that changed after the right had ended.
  void grant() {
    if (Revision since = std::exchange(revoked_at_, {})) {
      stage_.story.count("Subscription without rights");
      auto arrived = stage_.cluster.bridge_targets()->webhooks[route_.name].revisions();
      if (!arrived.empty() && arrived.back() > since.value())
        stage_.story.wrong("subscriptions",
                           fmt::format("revision {} has arrived, but the right ended at {}",
                                       arrived.back(), since.value()));
    }
    std::string text = fmt::format(R"({{"subjects":[{{"kind":"User","name":"{}"}}],
      "roleRef":{{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"edit"}}}})",
                                   name_);
    call(by("administrator", "system:masters", apply_request({{binding_, text}})),
         [this](const auto& answer) {
           if (!answer) grant();
         });
  }

  static wire::RequestT by(const std::string& user, const char* group, wire::RequestT request) {
    request.on_behalf_of = std::make_unique<wire::IdentityT>();
    request.on_behalf_of->user = user;
    request.on_behalf_of->groups = {group};
    return request;
  }

  const RouteSpec& route_;
  ObjectKey binding_;
  Revision revoked_at_;  // 0: the binding exists, or its creation has been sent
};

}  // namespace

std::unique_ptr<User> make_subscriber(Stage& stage, const Step& step) {
  return std::make_unique<Subscriber>(stage, step);
}

}  // namespace kubus::sim
