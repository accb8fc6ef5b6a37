#include "bus/kit/selection.h"

#include "bus/kit/requests.h"
#include "bus/member_subjects.h"
#include "schemas/lib/base/backoff.h"

namespace kubus::kit {
namespace {

// The agents of all nodes hear of a new leader at the same moment.
constexpr bus::Duration kProbeSpread = std::chrono::seconds(10);
constexpr bus::Duration kFirstProbeRetry = std::chrono::milliseconds(400);
// The upgrade of a replicated store can end without a new leader.
constexpr bus::Duration kProbeAgain = std::chrono::minutes(10);

}  // namespace

Selection::Selection(bus::Ports ports, Client& client, InformerOptions options, std::string lane)
    : ports_(ports),
      client_(client),
      options_(std::move(options)),
      lane_(std::move(lane)),
      current_(std::make_unique<Informer>(ports, client, options_)) {}

void Selection::start() {
  if (lane_.empty()) return follow("");
  // The store may be of another release now.
  auto probe_soon = [this] {
    if (synced() || next_) probe_after(kProbeSpread);
  };
  leaders_ = ports_.bus.subscribe(bus::Pattern::given(bus::new_leader(client_.subjects()).str()),
                                  [probe_soon](const bus::Message&) { probe_soon(); });
  states_ = ports_.bus.watch_state([probe_soon](bus::BusState state) {
    if (state == bus::BusState::kConnected) probe_soon();
  });
  probe();
}

void Selection::widen() {
  lane_.clear();
  timer_.reset();
  leaders_.reset();
  states_.reset();
  follow("");
}

void Selection::probe() {
  timer_.reset();
  wire::RequestT request = events_after_request({.node = lane_}, Revision());
  request.operations.front()->verb = wire::Verb::Heads;
  client_.call(std::move(request), lifetime_.bind([this](const Result<Answer>& a) {
    on_probe(a ? status_of(a->outcome()) : Status(a.error()));
  }));
}

void Selection::probe_after(bus::Duration delay) {
  delay -= bus::Duration(ports_.random.below(static_cast<uint64_t>(delay.count() / 2)));
  timer_ = ports_.clock.after(delay, [this] { probe(); });
}

void Selection::on_probe(const Status& status) {
  if (lane_.empty()) return;
  if (status) {
    failures_ = 0;
    return follow(lane_);
  }
  Code code = status.error().code;
  // Only a pending request is repeated as soon as the store is reachable again.
  if (code == Code::kTimeout) return probe();
  if (code == Code::kUnavailable || code == Code::kTooManyRequests)
    return probe_after(backoff_delay(kFirstProbeRetry, kProbeSpread, failures_++));
  probe_after(kProbeAgain);
  follow("");
}

void Selection::follow(const std::string& lane) {
  if (synced() && current_->options().node == lane) return next_.reset();
  if (next_ && next_->options().node == lane) return;
  InformerOptions options = options_;
  options.node = lane;
  next_ = std::make_unique<Informer>(ports_, client_, std::move(options));
  next_->on_change([this, informer = next_.get()](const Informer::Change& change) {
    if (informer == current_.get() && (change.before || change.now)) changed_(change);
  });
  next_->on_synced([this] { take_next(); });
  next_->start();
}

void Selection::take_next() {
  std::unique_ptr<Informer> former = std::exchange(current_, std::move(next_));
  std::vector<Informer::Change> changes;
  for (const auto& [key, now] : current_->all())
    changes.push_back({former->find(now.ns(), now.name()), now});
  for (const auto& [key, before] : former->all()) {
    if (!current_->find(before.ns(), before.name())) changes.push_back({before, Object()});
  }
  Lifetime::Watch watch = lifetime_.watch();
  for (size_t i = 0; !watch.ended() && i < changes.size(); ++i) changed_(changes[i]);
  if (!watch.ended()) synced_();
}

}  // namespace kubus::kit
