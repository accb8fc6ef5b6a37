#include "services/bridge/subscriptions/subscriptions.h"

#include "bus/metrics/metrics.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/subscriptions/filter.h"
#include "services/common/kinds/subscriptions/problems.h"

namespace kubus::bridge {
namespace {

// Anybody who may write a status chooses its state, so only known states become labels.
void count_state(const Object& subscription, double change) {
  for (const char* state : {"Active", "Failing", "Forbidden", "Invalid"}) {
    bool has_it = subscription && subscription.field("status.state") == state;
    metrics::gauge("kubus_subscriptions", "The cluster's Subscriptions", {{"state", state}})
        .Increment(has_it ? change : 0);
  }
}

// Returns whether somebody hears of each outage, and of the other Subscriptions' failures, through
// this one. The bus accepts messages even if nobody listens.
bool covers_for_others(const boost::json::object& spec) {
  validation::FieldErrors ignored;  // about custom kinds
  auto filter = subscriptions::parse_filter(spec, "", schema::builtin_registry(), &ignored);
  return filter.has_whole_problems() && filter.has_problems_of("*") && filter.where.empty() &&
         text_in(object_in(spec, "target"), "type") != "NATS";
}

}  // namespace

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
      rights_(ports, client,
              [this](const std::string& ns) {
                for (const auto& [key, runner] : runners_) {
                  if (ns.empty() || key.ns == ns) runner->on_rights_changed();
                }
              }),
      election_(
          ports, client,
          {.lease = subscriptions::kSenderLease,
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
  shared_.can_alert = [this] { return can_alert(); };
  objects_.on_change([this](const kit::Informer::Change& change) {
    count_state(change.before, -1);
    count_state(change.now, 1);
    if (change.now) return run(change.now);
    runners_.erase(change.before.key());
  });
  kinds_.on_change([this](uint16_t) {
    for (const auto& [key, runner] : runners_) runner->on_kinds_changed();
  });
  kinds_.informer().on_synced([this] { objects_.start(); });
}

bool Subscriptions::can_alert() const {
  bool any_fails = false;
  for (const auto& [key, object] : objects_.all()) {
    boost::json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
    if (!spec.is_object() || !subscriptions::reports_cluster_problems(spec.get_object())) continue;
    std::string state = object.field("status.state").value_or("");
    bool delivers = state.empty() || state == "Active";
    if (delivers && covers_for_others(spec.get_object())) return true;
    any_fails = any_fails || !delivers;
  }
  return !any_fails;
}

void Subscriptions::run(const Object& subscription) {
  if (!elected_) return;
  shared_.count = objects_.all().size();
  std::unique_ptr<Runner>& runner = runners_[subscription.key()];
  if (runner && runner->uid() == subscription.uid()) return runner->update(subscription);
  runner = std::make_unique<Runner>(shared_, subscription);
}

}  // namespace kubus::bridge
