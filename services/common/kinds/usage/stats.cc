#include "services/common/kinds/usage/stats.h"

#include "bus/kit/reports.h"

namespace kubus::usage {

namespace json = boost::json;

StatsRequest::StatsRequest(bus::Ports ports, const kit::Client& client, To to,
                           bus::Duration patience, std::function<void(Stats)> done)
    : ports_(ports),
      done_(std::move(done)),
      report_(to.component == "kubelet" ? kit::Report::kUsage : kit::Report::kStoreStatistics) {
  for (const std::string& name : to.instances) {
    bus::Subject reply =
        client.subjects().reply(client.options().actor, "stats-" + ports.random.uuid());
    subscriptions_.push_back(
        ports.bus.subscribe(bus::Pattern::given(reply.str()),
                            [this, name](const bus::Message& m) { on_answer(name, m); }));
    requests_.emplace_back(client.subjects().stats(to.component, name), std::move(reply));
    if (!to.unreliable.contains(name)) awaited_.insert(name);
  }
  if (awaited_.empty()) awaited_.insert(to.instances.begin(), to.instances.end());
  if (awaited_.empty()) patience = bus::Duration(0);
  timer_ = ports.clock.after(patience, [this] { finish(); });
  Buffer query = kit::encode_report(kit::Report::kQuery, json::object{{"scope", to.scope}});
  subscriptions_.push_back(ports.bus.watch_state([this, query](bus::BusState state) {
    if (state != bus::BusState::kConnected) return;
    for (const auto& [subject, reply] : requests_) ports_.bus.publish(subject, query, &reply);
  }));
}

// The server sends an empty reply if nobody has subscribed to the subject.
void StatsRequest::on_answer(const std::string& instance, const bus::Message& message) {
  if (auto value = kit::decode_report(report_, message.payload.view()))
    answers_[instance] = *std::move(value);
  if (awaited_.erase(instance) != 0 && awaited_.empty())
    timer_ = ports_.clock.after(bus::Duration(0), [this] { finish(); });
}

void StatsRequest::finish() {
  auto done = std::move(done_);
  done(std::move(answers_));
}

double number_in(const json::value& v, std::string_view name) {
  const json::value* n = v.is_object() ? v.as_object().if_contains(name) : nullptr;
  return n && n->is_number() ? n->to_number<double>() : 0;
}

}  // namespace kubus::usage
