#include "services/bridge/route.h"

#include <algorithm>

#include "bus/jumps.h"
#include "bus/kit/requests.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/cloudevents/cloudevents.h"

namespace kubus::bridge {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr bus::Duration kFirstRetry = milliseconds(200);
constexpr bus::Duration kMostPatience = std::chrono::minutes(5);
constexpr bus::Duration kAskAgain = seconds(1);
constexpr bus::Duration kKeepIdle = seconds(5);
// A sink pauses after a delivery to gather more for the next one. With a full queue that only makes
// the route fall behind, until the history has lost what it needs.
constexpr bus::Duration kPauseWhenFull = seconds(1);
constexpr size_t kBatchBytes = 1 << 20;

bus::LaneId object_of(const wire::Event& e) {
  return {std::string(text_of(e.group())), std::string(text_of(e.resource())),
          std::string(text_of(e.namespace_())), std::string(text_of(e.name())), ""};
}

}  // namespace

Route::Route(bus::Ports ports, kit::Client& client, Positions& positions, RouteOptions options,
             std::unique_ptr<Sink> sink)
    : ports_(ports),
      client_(client),
      positions_(positions),
      options_(std::move(options)),
      lane_(options_.filter.lane()),
      sink_(std::move(sink)) {}

Status Route::start() {
  auto kept = positions_.read(options_.name);
  if (!kept) return kept.error();
  fresh_ = !*kept && !sink_->has();
  kept_ = kept->value_or(Revision());
  seen_ = std::max(kept_, sink_->has());
  if (!fresh_) {
    follow();
  } else if (options_.from == RouteOptions::From::kNow) {
    ask_present();
  } else {
    if (options_.from == RouteOptions::From::kRevision) seen_ = options_.revision;
    follow();
  }
  return {};
}

Revision Route::position() const {
  Revision taken = queue_.empty() ? seen_ : delivered_;
  auto held = sink_->first_held();
  return held ? std::min(taken, Revision(held->value() - 1)) : taken;
}

void Route::wake() {
  woken_ = true;
  pump();
}

void Route::catch_up(std::function<void()> done) {
  client_.call(kit::events_after_request(lane_, Revision(UINT64_MAX)),
               lifetime_.bind([this, done](Result<kit::Answer> answer) {
                 if (!answer || !kit::status_of(answer->outcome())) return;
                 const wire::Outcome& now = answer->outcome();
                 bool current = now.head() <= seen_.value() && now.oldest() <= seen_.value();
                 if (feed_ && current && now.revision() > seen_.value()) {
                   seen_ = Revision(now.revision());
                   feed_->restart(seen_);
                 }
                 done();
               }));
}

void Route::retry_now() {
  if (retry_ && !trouble_.empty()) pump_after({});
}

// ---- what comes from the cluster ----

void Route::follow() {
  resume_.reset();
  paused_ = false;
  feed_ = std::make_unique<kit::Feed>(
      ports_, client_, lane_, seen_, [this](const kit::EventView& e) { on_event(e); },
      [this] { on_expired(); }, [this](Revision r) { on_current(r); });
}

void Route::on_event(const kit::EventView& event) {
  std::optional<std::string> encoded;
  if (options_.filter.matches(event) && (!options_.wanted || options_.wanted(event)))
    encoded = sink_->encode(event, options_.source);
  if (!encoded) {
    ++stats_.passed_over;
    seen_ = event.revision();
    return keep_later();
  }
  if (queue_.empty()) delivered_ = seen_;
  seen_ = event.revision();
  fresh_ = false;
  Item item{event.revision(), object_of(event.event()), *std::move(encoded)};
  push(options_.share ? options_.share(std::move(item))
                      : std::make_shared<const Item>(std::move(item)));
  if (full()) {
    ++stats_.pauses;
    paused_ = true;
    feed_.reset();
    if (retry_ && trouble_.empty()) pump_after(kPauseWhenFull);
  }
  pump();
}

void Route::on_current(Revision revision) {
  seen_ = std::max(seen_, revision);
  fresh_ = false;
  keep_later();
}

void Route::on_expired() {
  feed_.reset();
  ask_present();
}

// How far the cluster is, and how far back its past goes.
void Route::ask_present() {
  ask_again_.reset();
  client_.call(kit::events_after_request(lane_, Revision(UINT64_MAX)),
               lifetime_.bind([this](Result<kit::Answer> answer) {
                 Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
                 if (s)
                   return on_present({Revision(answer->outcome().revision()),
                                      Revision(answer->outcome().oldest())});
                 ports_.log.warn("route " + options_.name + ": " + s.error().message);
                 ask_again_ = ports_.clock.after(kAskAgain, [this] { ask_present(); });
               }));
}

void Route::on_present(const Present& present) {
  if (fresh_ && options_.from == RouteOptions::From::kNow) {
    seen_ = present.revision;
    fresh_ = false;
    keep_later();
    return follow();
  }
  if (present.revision < seen_) {
    lose(present.revision, "the history ends before that: the cluster was made anew or restored");
    seen_ = delivered_ = present.revision;
    return follow();
  }
  if (options_.reads_restored_history && !fresh_ && present.oldest > seen_)
    return read_restored(present);
  skip_gap(present);
}

// A feed can't cross a restore, but the history before it can still be read, a page at a time.
void Route::read_restored(const Present& present) {
  wire::RequestT request = kit::events_after_request(lane_, seen_);
  request.operations[0]->forward = true;
  client_.call(std::move(request), lifetime_.bind([this, present](Result<kit::Answer> answer) {
    Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    if (!s && s.error().code != Code::kExpired) {
      ports_.log.warn("route " + options_.name + ": " + s.error().message);
      ask_again_ = ports_.clock.after(kAskAgain, [this] { ask_present(); });
      return;
    }
    const Revision before = seen_;
    const auto* events = s ? answer->outcome().events() : nullptr;
    for (uint32_t i = 0; events != nullptr && i < events->size(); ++i) {
      const auto* bytes = events->Get(i)->bytes();
      if (bytes == nullptr) break;
      auto event = kit::EventView::from(answer->payload().part({bytes->data(), bytes->size()}),
                                        ports_.kinds);
      if (!event || event->revision() > present.oldest) break;
      on_event(*event);
      if (paused_) return;  // following again expires, and leads here
    }
    seen_ > before&& seen_ < present.oldest ? read_restored(present) : skip_gap(present);
  }));
}

void Route::skip_gap(const Present& present) {
  // As far back as there is something; if that was tried and is gone as well, the present.
  Revision until = present.oldest > seen_ ? present.oldest : present.revision;
  const char* reason = bus::is_jump(seen_.value(), until.value() + 1) ? "restored" : "compacted";
  if (!fresh_) lose(until, reason);
  seen_ = until;
  follow();
}

void Route::lose(Revision until, const std::string& reason) {
  ++stats_.losses;
  ports_.log.error("route " + options_.name + ": what happened after revision " +
                   std::to_string(seen_.value()) + " cannot be had any more (" + reason +
                   "); going on after " + std::to_string(until.value()));
  cloudevents::Loss loss{seen_, until, ports_.clock.wall_ns(), options_.name, reason};
  if (queue_.empty()) delivered_ = seen_;
  push(std::make_shared<const Item>(Item{until, {}, cloudevents::encode(loss, options_.source)}));
  pump();
}

// ---- what goes to the target ----

void Route::push(std::shared_ptr<const Item> item) {
  queue_bytes_ += item->text.size();
  queue_.push_back(std::move(item));
}

bool Route::full() const {
  return queue_.size() >= options_.most_waiting || queue_bytes_ >= options_.most_waiting_bytes;
}

void Route::pump() {
  if (busy_ || retry_ || (queue_.empty() && !woken_)) return;
  woken_ = false;
  busy_ = true;
  Items items;
  size_t bytes = 0;
  for (const auto& item : queue_) {
    bytes += item->text.size();
    if (items.size() == sink_->most_items() || (!items.empty() && bytes > kBatchBytes)) break;
    items.push_back(item);
  }
  size_t offered = items.size();
  sink_->deliver(std::move(items),
                 [this, offered](const Delivery& delivery) { on_delivered(offered, delivery); });
}

void Route::on_delivered(size_t offered, const Delivery& delivery) {
  busy_ = false;
  for (size_t i = 0; i < std::min(delivery.taken, offered); ++i) {
    delivered_ = queue_.front()->revision;
    queue_bytes_ -= queue_.front()->text.size();
    queue_.pop_front();
    ++stats_.delivered;
  }
  if (delivery.taken > 0) keep();
  if (!delivery.problem) {
    woken_ = woken_ || offered == 0;
    fail(delivery);
  } else {
    attempts_ = 0;
    if (auto pause = delivery.not_before)
      pump_after(paused_ ? std::min(*pause, kPauseWhenFull) : *pause);
    if (!trouble_.empty()) {
      auto away = (ports_.clock.now() - trouble_since_) / seconds(1);
      ports_.log.info("route " + options_.name + ": " + sink_->target() + " takes events again, " +
                      "after " + std::to_string(away) + " s");
      trouble_.clear();
    }
  }
  bool room =
      queue_.size() <= options_.most_waiting / 2 && queue_bytes_ <= options_.most_waiting_bytes / 2;
  if (paused_ && room && !resume_) resume_ = ports_.clock.after({}, [this] { follow(); });
  pump();
}

void Route::fail(const Delivery& delivery) {
  ++stats_.failures;
  const std::string& why = delivery.problem.error().message;
  if (trouble_.empty()) trouble_since_ = ports_.clock.now();
  if (trouble_ != why)
    ports_.log.warn("route " + options_.name + ": " + sink_->target() + ": " + why +
                    "; trying again, nothing is lost");
  trouble_ = why;
  if (delivery.taken > 0) attempts_ = 0;
  bus::Duration delay = backoff_delay(kFirstRetry, options_.slowest_retry, attempts_++);
  delay += bus::Duration(ports_.random.below(static_cast<uint64_t>(delay.count() / 4 + 1)));
  if (delivery.not_before) delay = std::max(delay, std::min(*delivery.not_before, kMostPatience));
  pump_after(delay);
}

void Route::pump_after(bus::Duration delay) {
  retry_ = ports_.clock.after(delay, [this] {
    retry_.reset();
    pump();
  });
}

// ---- the position ----

void Route::keep() {
  keep_timer_.reset();
  Revision now = position();
  keep_wanted_ = keeping_;
  if (keeping_ || now == kept_) return;
  keeping_ = true;
  positions_.keep(options_.name, now,
                  lifetime_.bind([this, now](const Status& status) { on_kept(now, status); }));
}

void Route::on_kept(Revision position, const Status& status) {
  keeping_ = false;
  if (status) {
    kept_ = position;
    keep_failed_ = false;
  } else if (!std::exchange(keep_failed_, true)) {
    ports_.log.error("route " + options_.name + ": its position is not kept, and events will be " +
                     "repeated after a restart: " + status.error().message);
  }
  if (status && keep_wanted_) return keep();
  if (this->position() != kept_) keep_later();
}

// While nothing is delivered there is no hurry: it only spares looking through the same again.
void Route::keep_later() {
  if (!keep_timer_ && !keeping_) keep_timer_ = ports_.clock.after(kKeepIdle, [this] { keep(); });
}

}  // namespace kubus::bridge
