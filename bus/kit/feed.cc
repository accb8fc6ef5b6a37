#include "bus/kit/feed.h"

#include <algorithm>
#include <deque>

#include "bus/full_second.h"
#include "bus/jumps.h"
#include "bus/kit/requests.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kit {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kMaxWaiting = 1024;
constexpr size_t kMaxWaitingBytes = 4 << 20;
constexpr bus::Duration kFirstFeedBackoff = milliseconds(100), kMaxFeedBackoff = milliseconds(6400);
constexpr bus::Duration kHeadTimeout = seconds(30);  // plus up to the same time again, at random

bool rides_on(const wire::Event& e, const bus::LaneId& lane) {
  switch (lane.form()) {
    case bus::LaneId::Form::kObject:
      if (text_of(e.name()) != lane.name) return false;
      [[fallthrough]];
    case bus::LaneId::Form::kNamespace:
      if (text_of(e.namespace_()) != lane.ns) return false;
      [[fallthrough]];
    case bus::LaneId::Form::kResource:
      return text_of(e.group()) == lane.group && text_of(e.resource()) == lane.resource;
    case bus::LaneId::Form::kNode:
      return text_of(e.node()) == lane.node;
    case bus::LaneId::Form::kCluster:
      return true;
  }
  return false;
}

}  // namespace

// kLive: events are delivered at once. kFilling: missing events are being requested, or the next
// attempt is scheduled; new events are queued. kExpired: nothing happens until restart().
struct Feed::Impl {
  enum class Mode : uint8_t { kLive, kFilling, kExpired };

  Impl(bus::Ports p, Client& c, bus::LaneId l, Revision after, OnEvent e, OnExpired x, OnCurrent k)
      : ports(p),
        client(c),
        lane(std::move(l)),
        position(after),
        on_event(std::move(e)),
        on_expired(std::move(x)),
        on_current(std::move(k)) {}

  // Subscribes before the first request: events that follow its reply arrive live.
  void start() {
    events = ports.bus.subscribe(client.subjects().events_of(lane),
                                 [this](bus::Message m) { on_message(std::move(m)); });
    // The lane of one object has no heads.
    if (lane.form() != bus::LaneId::Form::kObject) {
      heads = ports.bus.subscribe(bus::Pattern::given(client.subjects().head(lane).str()),
                                  [this](bus::Message m) { on_head(m); });
    }
    states = ports.bus.watch_state([this](bus::BusState s) { on_state(s); });
    fill();
  }

  // ---- callbacks ----

  void on_message(bus::Message message) {
    if (mode == Mode::kExpired) return;
    auto event = EventView::from(std::move(message.payload), ports.kinds);
    if (!event || !rides_on(event->event(), lane)) return;
    if (mode == Mode::kFilling) return wait(*std::move(event));
    take_live(*event);
  }

  void on_head(const bus::Message& message) {
    flatbuffers::Verifier verifier(message.payload.data(), message.payload.size());
    if (message.payload.empty() || !verifier.VerifyBuffer<wire::Head>(nullptr)) return;
    Revision head(flatbuffers::GetRoot<wire::Head>(message.payload.data())->revision());
    known_head = std::max(known_head, head);
    if (mode != Mode::kLive) return;
    if (known_head > position) {
      ++stats.gaps;
      fill();
    } else if (head < position) {
      check_history();
    } else {
      current();
    }
  }

  void on_state(bus::BusState state) {
    // The first call reports the state before this feed started.
    if (!std::exchange(knows_state, true)) return;
    if (state == bus::BusState::kDisconnected || mode == Mode::kExpired) return;
    if (state == bus::BusState::kConnected) {
      // The outage that caused the backoff is over.
      attempts = 0;
      if (retry) return fill();
    }
    if (mode == Mode::kFilling) {
      request_again = true;
    } else {
      fill();
    }
  }

  void on_head_timeout() {
    if (mode == Mode::kLive) fill();
  }

  void on_answer(uint64_t asked, const Result<Answer>& answer) {
    if (asked != episode) return;
    if (!answer) return failed(answer.error());
    const wire::Outcome& outcome = answer->outcome();
    if (auto ok = status_of(outcome); !ok) return failed(ok.error());
    // The store was restored to an earlier state: only a new list helps.
    if (outcome.revision() && Revision(outcome.revision()) < position) return expire();
    Revision before = position;
    if (!take_filled(outcome, answer->payload(), asked)) return;
    Revision head(outcome.head());
    if (position < head) {
      if (position == before) return failed(Error(Code::kInternal, "no events up to the head"));
      attempts = 0;
      return ask();
    }
    complete(std::max(Revision(outcome.revision()), head));
  }

  // ---- actions ----

  void fill() {
    mode = Mode::kFilling;
    attempts = 0;
    ++episode;
    ask();
  }

  void ask() {
    request_again = false;
    retry.reset();
    client.call(events_after_request(lane, position),
                lifetime.bind(
                    [this, asked = episode](Result<Answer> answer) { on_answer(asked, answer); }));
  }

  // A head is older than this feed's position. Asks the store whether the head is late or the
  // history was restored to an earlier state. Events are delivered meanwhile.
  void check_history() {
    if (std::exchange(checking_history, true)) return;
    client.call(events_after_request(lane, position),
                lifetime.bind([this, asked = episode, at = position](const Result<Answer>& answer) {
                  on_history_checked(asked, at, answer);
                }));
  }

  void on_history_checked(uint64_t asked, Revision at, const Result<Answer>& answer) {
    checking_history = false;
    if (asked != episode || !answer) return;
    if (Status s = status_of(answer->outcome()); !s) {
      if (s.error().code == Code::kExpired) expire();
      return;
    }
    Revision now(answer->outcome().revision());
    if (now && now < at) expire();
  }

  void failed(const Error& error) {
    if (error.code == Code::kExpired) return expire();
    bool expected = error.code == Code::kTimeout || error.code == Code::kUnavailable;
    if (!expected) {
      ports.log.warn("feed of " + lane.str() + ": " + error.message + "; retrying");
    }
    // A request that timed out has waited long enough, and only a pending one is repeated as soon
    // as the store is reachable again.
    if (error.code == Code::kTimeout) attempts = 0;
    bus::Duration delay = backoff_delay(kFirstFeedBackoff, kMaxFeedBackoff, attempts++);
    if (error.retry_after_seconds) {
      delay = std::max<bus::Duration>(delay, seconds(*error.retry_after_seconds));
    }
    delay += bus::Duration(ports.random.below(static_cast<uint64_t>(delay.count())));
    retry = ports.clock.after(delay, [this] { ask(); });
  }

  void expire() {
    stop();
    mode = Mode::kExpired;
    ++stats.expired;
    on_expired();
  }

  void stop() {
    ++episode;
    waiting.clear();
    waiting_bytes = 0;
    known_head = {};
    request_again = false;
    retry.reset();
    head_timer.reset();
  }

  // Returns false if this feed was destroyed or restarted, or the page is invalid.
  bool take_filled(const wire::Outcome& outcome, const Payload& payload, uint64_t asked) {
    if (!outcome.events()) return true;
    Lifetime::Watch watch = lifetime.watch();
    for (const wire::Bytes* bytes : *outcome.events()) {
      auto event =
          bytes->bytes()
              ? EventView::from(payload.part({bytes->bytes()->data(), bytes->bytes()->size()}),
                                ports.kinds)
              : std::nullopt;
      if (!event || !rides_on(event->event(), lane) || !is_next(*event)) {
        failed(Error(Code::kInternal, "the answer is not a sequence of events"));
        return false;
      }
      if (event->revision() <= position) continue;
      ++stats.filled;
      deliver(*event);
      if (watch.ended() || asked != episode) return false;
    }
    return true;
  }

  // All events up to `upto` are delivered. Delivers the queued ones.
  void complete(Revision upto) {
    position = std::max(position, upto);
    mode = Mode::kLive;
    attempts = 0;
    Lifetime::Watch watch = lifetime.watch();
    uint64_t was = episode;
    auto held = std::move(waiting);
    waiting.clear();
    waiting_bytes = 0;
    for (const EventView& event : held) {
      if (mode == Mode::kFilling) {
        wait(event);
        continue;
      }
      take_live(event);
      if (watch.ended() || mode == Mode::kExpired || (mode == Mode::kLive && was != episode)) {
        return;
      }
      was = episode;
    }
    if (mode != Mode::kLive) return;
    if (request_again || known_head > position) return fill();
    arm_head_timer();
    current();
  }

  void take_live(const EventView& event) {
    if (event.revision() <= position) {
      ++stats.duplicates;
    } else if (event.previous(lane) > position) {
      ++stats.gaps;
      wait(event);
      fill();
    } else if (event.revision().value() - position.value() >= bus::kMinJump) {
      // The store may have been restored: the event's links can't show that.
      wait(event);
      fill();
    } else {
      deliver(event);
    }
  }

  // Drops events beyond the limits. They are then found missing like any other lost event.
  void wait(EventView event) {
    known_head = std::max(known_head, event.revision());
    if (waiting.size() >= kMaxWaiting || waiting_bytes >= kMaxWaitingBytes) return;
    waiting_bytes += event.payload().size();
    waiting.push_back(std::move(event));
  }

  // For an event that the store has confirmed. Only a replay answers across the jump of a restore.
  bool is_next(const EventView& event) const {
    return event.previous(lane) <= position ||
           (lane.form() == bus::LaneId::Form::kCluster &&
            bus::is_jump(position.value(), event.revision().value()));
  }

  void deliver(const EventView& event) {
    // Every event once, in order, and without a gap. Otherwise only a new list helps.
    if (!KUBUS_HOLDS(ports.log, is_next(event) && position < event.revision())) return expire();
    position = event.revision();
    ++stats.delivered;
    on_event(event);
  }

  void current() {
    if (on_current) on_current(position);
  }

  void arm_head_timer() {
    bus::Duration least = kHeadTimeout + seconds(1);
    auto spread = static_cast<uint64_t>((2 * kHeadTimeout - least - seconds(1)).count());
    bus::Duration delay = least + bus::Duration(ports.random.below(spread));
    head_timer =
        ports.clock.after(bus::to_full_second(ports.clock, delay), [this] { on_head_timeout(); });
  }

  bus::Ports ports;
  Client& client;
  bus::LaneId lane;
  Revision position, known_head;
  Mode mode = Mode::kFilling;
  uint64_t episode = 0;  // replies to requests of earlier episodes are ignored
  int attempts = 0;
  bool knows_state = false, request_again = false, checking_history = false;
  std::deque<EventView> waiting;
  size_t waiting_bytes = 0;
  FeedStats stats;
  OnEvent on_event;
  OnExpired on_expired;
  OnCurrent on_current;
  std::unique_ptr<bus::Timer> retry, head_timer;
  Lifetime lifetime;
  std::unique_ptr<bus::Subscription> events, heads, states;
};

Feed::Feed(bus::Ports ports, Client& client, bus::LaneId lane, Revision after, OnEvent on_event,
           OnExpired on_expired, OnCurrent on_current)
    : impl_(std::make_unique<Impl>(ports, client, std::move(lane), after, std::move(on_event),
                                   std::move(on_expired), std::move(on_current))) {
  impl_->start();
}
Feed::~Feed() = default;

void Feed::restart(Revision after) {
  impl_->stop();
  impl_->position = after;
  impl_->fill();
}

Revision Feed::position() const {
  return impl_->position;
}
const FeedStats& Feed::stats() const {
  return impl_->stats;
}

}  // namespace kubus::kit
