#include "services/eventstream/event_stream.h"

#include <algorithm>
#include <limits>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/strings.h"

namespace kubus::eventstream {
namespace {

constexpr size_t kMaxInFlight = 512;
// Limits the waiting events: beyond it the feed stops until half of them are stored.
constexpr size_t kMaxWaiting = 4096;
constexpr auto kFirstBackoff = std::chrono::milliseconds(100);
constexpr auto kMaxBackoff = std::chrono::seconds(10);
constexpr auto kCheckEvery = std::chrono::seconds(10);

}  // namespace

struct EventStream::Attempt {
  Lifetime lifetime;
  std::unique_ptr<kit::Feed> feed;
  std::deque<kit::EventView> waiting;
  uint64_t received = 0;  // the last revision received
  uint64_t sent = 0;      // the last one sent
  uint64_t stored = 0;    // the last one acknowledged
  std::unique_ptr<bus::Timer> check, pause;
};

EventStream::EventStream(bus::Ports ports, kit::ClientOptions client, bus::EventLog& log)
    : ports_(ports),
      client_(ports, client),
      log_(log),
      subjects_(client.cluster),
      backoff_(kFirstBackoff) {
  state_ = log_.watch_state([this](bus::BusState s) { on_state(s); });
}

EventStream::~EventStream() = default;

// Wraps a callback so that it does nothing once this attempt is over.
template <class F>
auto EventStream::mine(F f) {
  return attempt_->lifetime.bind(std::move(f));
}

Revision EventStream::position() const {
  return Revision(attempt_ ? attempt_->stored : 0);
}

void EventStream::on_state(bus::BusState state) {
  if (state == bus::BusState::kLossy) return;  // lost replies time out and lead to a new attempt
  up_ = state == bus::BusState::kConnected;
  retry_.reset();
  attempt_.reset();
  if (up_) retry_ = ports_.clock.after({}, [this] { begin(); });
}

void EventStream::begin() {
  retry_.reset();
  ++stats_.attempts;
  attempt_ = std::make_unique<Attempt>();
  log_.open(mine([this](Result<bus::LogPlace> place) { on_open(std::move(place)); }));
}

// Must not be called from the feed's own callback, because it destroys the feed.
void EventStream::retry(const std::string& why) {
  if (why != last_problem_) ports_.log.warn("the event stream: " + why);
  last_problem_ = why;
  attempt_.reset();
  if (!up_) return;
  retry_ = ports_.clock.after(backoff_, [this] { begin(); });
  backoff_ = backoff_delay(backoff_, kMaxBackoff, 1);
}

void EventStream::on_open(Result<bus::LogPlace> place) {
  if (!place) return retry(place.error().message);
  if (!place->whole) {
    ports_.log.warn("the event stream lacks messages; rebuilding it from the history");
    return rebuild();
  }
  if (place->first > place->last || place->message.size() == 0) return rebuild();
  compare(*std::move(place));
}

// Checks that the stream's last event equals the one in the history. After a restore it may differ.
void EventStream::compare(bus::LogPlace place) {
  auto stored = kit::EventView::from(place.message, client_.kinds());
  if (!stored || stored->revision().value() != place.last) return rebuild();
  client_.call(
      kit::events_after_request({}, Revision(place.last - 1)),
      mine([this, last = place.last, time = (*stored)->time()](Result<kit::Answer> answer) {
        Status failed = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
        if (!failed && failed.error().code != Code::kExpired) return retry(failed.error().message);
        const auto* events = failed ? answer->outcome().events() : nullptr;
        if (events == nullptr || events->size() == 0 || events->Get(0)->bytes() == nullptr)
          return rebuild();
        const auto* bytes = events->Get(0)->bytes();
        auto kept = kit::EventView::from(answer->payload().part({bytes->data(), bytes->size()}),
                                         client_.kinds());
        if (!kept || kept->revision().value() != last || (*kept)->time() != time) return rebuild();
        follow(last);
      }));
}

void EventStream::rebuild() {
  ++stats_.rebuilt;
  probe(0, [this](bool kept, uint64_t head) {
    if (kept) return rebuild_from(1);
    search(0, head);
  });
}

// Calls `then` with whether the history has all events after that revision, and with its latest
// revision.
void EventStream::probe(uint64_t after, std::function<void(bool kept, uint64_t head)> then) {
  client_.call(kit::events_after_request({}, Revision(after)),
               mine([this, after, then](Result<kit::Answer> answer) {
                 Status failed =
                     answer ? kit::status_of(answer->outcome()) : Status(answer.error());
                 if (failed) return then(true, answer->outcome().revision());
                 if (failed.error().code != Code::kExpired) return retry(failed.error().message);
                 if (after != 0) return then(false, 0);
                 // A page after the latest revision is empty and contains the latest revision.
                 probe(std::numeric_limits<uint64_t>::max(),
                       [then](bool, uint64_t head) { then(false, head); });
               }));
}

// Finds the horizon by bisection: events after `gone` are partly compacted, those after `kept` are
// not.
void EventStream::search(uint64_t gone, uint64_t kept) {
  if (kept - gone <= 1) return rebuild_from(kept + 1);
  uint64_t middle = gone + (kept - gone) / 2;
  probe(middle,
        [=, this](bool there, uint64_t) { there ? search(gone, middle) : search(middle, kept); });
}

void EventStream::rebuild_from(uint64_t first) {
  log_.renew(first, mine([this, first](Status done) {
               if (!done) return retry(done.error().message);
               ports_.log.info("the event stream was rebuilt from revision " +
                               std::to_string(first) + " on");
               follow(first - 1);
             }));
}

void EventStream::follow(uint64_t after) {
  Attempt& a = *attempt_;
  a.received = a.sent = a.stored = after;
  a.feed = std::make_unique<kit::Feed>(
      ports_, client_, bus::LaneId(), Revision(after),
      [this](const kit::EventView& e) { on_event(e); },
      [this] {
        attempt_->pause = ports_.clock.after({}, [this] {
          retry("the missing history was compacted, or the cluster was restored");
        });
      });
  a.check = ports_.clock.after(kCheckEvery, [this] { on_check(); });
}

void EventStream::on_event(const kit::EventView& event) {
  Attempt& a = *attempt_;
  if (event.revision().value() != a.received + 1) return;  // from a feed that is about to end
  a.received = event.revision().value();
  a.waiting.push_back(event);
  if (a.waiting.size() >= kMaxWaiting && !a.pause) {
    a.pause = ports_.clock.after({}, [this] { attempt_->feed.reset(); });
  }
  pump();
}

void EventStream::pump() {
  Attempt& a = *attempt_;
  while (!a.waiting.empty() && a.sent - a.stored < kMaxInFlight) {
    const kit::EventView& event = a.waiting.front();
    uint64_t revision = event.revision().value();
    bus::Subject subject = subjects_.message(text_of(event->group()), text_of(event->resource()),
                                             text_of(event->namespace_()), text_of(event->name()));
    auto stored = mine([this, revision](Status s) { on_appended(revision, std::move(s)); });
    if (!log_.append(subject, event.payload().view(), a.sent, std::move(stored))) {
      // The connection is failing: nothing is sent until its state changes.
      if (!a.pause)
        a.pause = ports_.clock.after(kFirstBackoff, [this] { retry("a message was rejected"); });
      return;
    }
    a.sent = revision;
    a.waiting.pop_front();
  }
}

void EventStream::on_appended(uint64_t revision, Status status) {
  if (!status) return retry(status.error().message);
  Attempt& a = *attempt_;
  a.stored = revision;
  ++stats_.appended;
  backoff_ = kFirstBackoff;
  last_problem_.clear();
  if (!a.feed && a.waiting.size() <= kMaxWaiting / 2) {
    a.pause.reset();
    uint64_t stored = a.stored, sent = a.sent;
    follow(a.received);
    a.stored = stored;
    a.sent = sent;
  }
  pump();
}

// Detects a stream that was deleted while there were no events.
void EventStream::on_check() {
  attempt_->check = ports_.clock.after(kCheckEvery, [this] { on_check(); });
  if (attempt_->sent != attempt_->stored) return;
  log_.look(mine([this](Result<bus::LogPlace> place) {
    if (!place) return retry(place.error().message);
    bool behind = place->last < attempt_->stored;
    if (behind || !place->whole) retry("messages are missing");
  }));
}

}  // namespace kubus::eventstream
