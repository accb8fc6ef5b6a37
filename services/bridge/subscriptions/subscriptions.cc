#include "services/bridge/subscriptions/subscriptions.h"

#include "services/common/kinds/subscriptions/filter.h"

namespace kubus::bridge {

Subscriptions::Subscriptions(bus::Ports ports, kit::Client& client,
                             const SubscriptionsOptions& options, TargetFactory make_target)
    : bus_(ports.bus),
      shared_{{bus_, ports.clock, ports.random, ports.log, ports.workers, ports.kinds},
              client,
              std::move(make_target),
              options.source.empty() ? cloudevents::source_of(client.options().cluster.value())
                                     : options.source},
      kinds_(ports, client),
      objects_(ports, client, {.kind = &subscriptions::kind()}),
      election_(
          ports, client,
          {.lease = "kubus-subscriptions",
           .identity = options.identity,
           .ttl = options.lease_ttl,
           .renew = options.lease_ttl / 3,
           .expects_no_rival = options.expects_no_rival},
          [this](const kit::Fence& fence) {
            elected_ = true;
            shared_.fence = fence;
            for (const auto& [key, object] : objects_.all()) run(object);
          },
          [this] {
            elected_ = false;
            runners_.clear();
          }) {
  objects_.on_change([this](const kit::Informer::Change& change) {
    if (change.now) return run(change.now);
    runners_.erase(change.before.key());
  });
  kinds_.on_change([this](uint16_t) {
    for (const auto& [key, runner] : runners_) runner->on_kinds_changed();
  });
  kinds_.informer().on_synced([this] { objects_.start(); });
}

void Subscriptions::run(const Object& subscription) {
  if (!elected_) return;
  shared_.count = objects_.all().size();
  std::unique_ptr<Runner>& runner = runners_[subscription.key()];
  if (runner && runner->uid() == subscription.uid()) return runner->update(subscription);
  runner = std::make_unique<Runner>(shared_, subscription);
}

}  // namespace kubus::bridge
