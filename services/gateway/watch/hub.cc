#include "services/gateway/watch/hub.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "bus/kit/past_clock.h"
#include "bus/kit/requests.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/event_generated.h"

namespace kubus::gateway {
namespace {

constexpr size_t kRingBytes = 16 << 20;
constexpr size_t kRingEvents = 10'000;
constexpr bus::Duration kRingAge = std::chrono::minutes(5);
constexpr size_t kMaxLaneReads = 64;
// While events for many watchers follow each other closely, the watchers take turns. Each gets
// several events in one write, which costs the gateway and the client little more than one. And
// other answers on their connections wait behind a few of these writes, not behind all.
constexpr size_t kManyWatchers = 32;
constexpr bus::Duration kBusyTime = std::chrono::milliseconds(20);  // after such an event
constexpr bus::Duration kTurnTime = std::chrono::microseconds(20);
constexpr bus::Duration kMaxHold = std::chrono::milliseconds(10);
constexpr bus::Duration kReleaseAhead = std::chrono::microseconds(400);  // saves timers and writes

wire::RequestT content_request(const schema::KindInfo& kind, const wire::Event& event) {
  wire::RequestT request;
  auto op = std::make_unique<wire::OperationT>();
  op->verb = wire::Verb::Get;
  op->group = kind.group;
  op->resource = kind.resource;
  op->namespace_ = event.namespace_() ? event.namespace_()->str() : "";
  op->name = event.name()->str();
  // The last content of a deleted object is that of its previous revision.
  op->revision =
      event.type() == wire::EventType::Deleted ? event.previous_object() : event.revision();
  op->match = wire::ListMatch::Exact;
  request.operations.push_back(std::move(op));
  return request;
}

wire::RequestT head_request(const schema::KindInfo& kind) {
  wire::RequestT request;
  auto op = std::make_unique<wire::OperationT>();
  op->verb = wire::Verb::EventsAfter;
  op->group = kind.group;
  op->resource = kind.resource;
  op->lane = std::make_unique<wire::LaneT>();
  op->lane->group = kind.group;
  op->lane->resource = kind.resource;
  op->after = UINT64_MAX;
  request.operations.push_back(std::move(op));
  return request;
}

Object answered_object(const kit::Answer& answer, const schema::KindInfo& kind) {
  const auto* bytes = answer.outcome().object();
  if (!bytes) return {};
  auto object = Object::from(kind, answer.payload().part({bytes->data(), bytes->size()}));
  return object ? *object : Object();
}

// The content of a confidential kind is not part of its event.
size_t ring_bytes_of(const SharedEvent& shared) {
  const Object& object = shared.object();
  return shared.event().payload().size() + (object.kind().confidential ? object.bytes().size() : 0);
}

// Watchers get older events from the store, except those of a confidential kind. The difference is
// negative after the clock was set back.
bool is_too_old_for_ring(const SharedEvent& oldest, const kit::EventView& newest) {
  return !oldest.object().kind().confidential &&
         std::abs(newest.event().time() - oldest.event().event().time()) > kRingAge.count();
}

}  // namespace

Payload watch_frame(std::string_view type, std::string_view object) {
  return text_chunk(fmt::format("{{\"type\":\"{}\",\"object\":{}}}\n", type, object));
}

std::string_view name_of(WatchEventType type) {
  if (type == WatchEventType::kModified) return "MODIFIED";
  return type == WatchEventType::kAdded ? "ADDED" : "DELETED";
}

Payload SharedEvent::frame(WatchEventType type, const Format& format, const bus::Clock& clock) {
  for (const Frame& frame : frames_) {
    if (frame.type == type && frame.format == format) return frame.bytes;
  }
  std::string object = write_frame_object(object_, format, false, kit::age_reference(clock));
  frames_.push_back({type, format, watch_frame(name_of(type), object)});
  return frames_.back().bytes;
}

WatchChannel::WatchChannel(bus::Ports ports, kit::Client& client, const schema::KindInfo& kind,
                           Revision after)
    : clock_(ports.clock), client_(client), kind_(kind), base_(after), position_(after) {
  bus::LaneId lane{kind.group, kind.resource, "", "", ""};
  feed_ = std::make_unique<kit::Feed>(
      ports, client, lane, after, [this](const kit::EventView& e) { on_event(e); },
      [this] { on_expired(); });
}

// Events after the ring's position were compacted: it restarts at the store's revision, since the
// lane's head may be compacted too. Watchers behind the horizon get kExpired when they catch up.
void WatchChannel::on_expired() {
  client_.call(head_request(kind_), lifetime_.bind([this](Result<kit::Answer> answer) {
    if (!answer) return on_expired();
    ++restarts_;
    waiting_.clear();
    Revision newest(answer->outcome().revision());
    feed_->restart(newest);
    skip_to(newest);
  }));
}

std::shared_ptr<SharedEvent> WatchChannel::next(Revision revision) const {
  auto after = std::upper_bound(ring_.begin(), ring_.end(), revision,
                                [](Revision r, const auto& e) { return r < e->revision(); });
  return after == ring_.end() ? nullptr : *after;
}

void WatchChannel::on_event(const kit::EventView& event) {
  if (!kind_.confidential) {
    auto object = event.object();
    return append(event, object ? *object : Object());
  }
  waiting_.push_back(event);
  if (waiting_.size() == 1) fetch_next_confidential();
}

void WatchChannel::fetch_next_confidential() {
  client_.call(content_request(kind_, waiting_.front().event()),
               lifetime_.bind([this](Result<kit::Answer> answer) {
                 if (waiting_.empty()) return;
                 kit::EventView event = waiting_.front();
                 waiting_.pop_front();
                 append(event, answer ? answered_object(*answer, kind_) : Object());
                 if (!waiting_.empty()) fetch_next_confidential();
               }));
}

void WatchChannel::append(const kit::EventView& event, Object object) {
  // Watchers before this event can't receive it and must list again.
  if (!object) return skip_to(event.revision());
  position_ = event.revision();
  auto shared = std::make_shared<SharedEvent>(event, std::move(object));
  ring_.push_back(shared);
  ring_bytes_ += ring_bytes_of(*shared);
  while (ring_.size() > kRingEvents || ring_bytes_ > kRingBytes ||
         is_too_old_for_ring(*ring_.front(), event)) {
    base_ = ring_.front()->revision();
    ring_bytes_ -= ring_bytes_of(*ring_.front());
    ring_.pop_front();
  }
  deliver(*shared);
}

void WatchChannel::deliver(SharedEvent& event) {
  const wire::Event& wire_event = event.event().event();
  matches_.clear();
  size_t watchers = 0;
  for (const WatchIndex::Group* group : index_.candidates(wire_event, event.object())) {
    auto type = group->filter.type_of(wire_event, event.object());
    if (!type) continue;
    matches_.emplace_back(group, *type);
    watchers += group->listeners.size();
  }
  bus::Instant now = clock_.now();
  bool in_turns = watchers >= kManyWatchers && now < std::exchange(busy_until_, now + kBusyTime);
  for (const auto& [group, type] : matches_) {
    for (WatchListener* listener : group->listeners) {
      if (in_turns) hold(*listener, now);
      listener->on_event(event, type);
    }
  }
  if (in_turns && !release_timer_) release_due();
}

void WatchChannel::hold(WatchListener& listener, bus::Instant now) {
  std::weak_ptr<WatchListener> held = listener.hold();
  if (held.expired()) return;
  bus::Instant turn = std::clamp(next_turn_, now, now + kMaxHold);
  held_.emplace_back(turn, std::move(held));
  next_turn_ = turn + kTurnTime;
}

void WatchChannel::release_due() {
  release_timer_.reset();
  bus::Instant now = clock_.now();
  for (; !held_.empty() && held_.front().first < now + kReleaseAhead; held_.pop_front()) {
    if (auto listener = held_.front().second.lock()) listener->release();
  }
  if (!held_.empty())
    release_timer_ = clock_.after(held_.front().first - now, [this] { release_due(); });
}

// Empties the ring, which then begins after the revision.
void WatchChannel::skip_to(Revision revision) {
  ring_.clear();
  ring_bytes_ = 0;
  base_ = revision;
  Revision delivered = std::exchange(position_, revision);
  for (const auto& [identity, group] : index_.groups()) {
    for (WatchListener* listener : group.listeners) listener->on_gap(delivered);
  }
}

std::shared_ptr<WatchChannel> Hub::channel(const schema::KindInfo& kind, Revision after) {
  auto& slot = channels_[kind.number];
  if (!slot) slot = std::make_shared<WatchChannel>(ports_, client_, kind, after);
  return slot;
}

const WatchChannel* Hub::find(const schema::KindInfo& kind) const {
  auto found = channels_.find(kind.number);
  return found == channels_.end() ? nullptr : found->second.get();
}

void Hub::read_lane(bus::LaneId lane, Revision after, std::weak_ptr<void> reader,
                    kit::Client::Done<kit::Answer> done) {
  waiting_reads_.push_back({std::move(lane), after, std::move(reader), std::move(done)});
  start_reads();
}

void Hub::start_reads() {
  for (; running_reads_ < kMaxLaneReads && !waiting_reads_.empty(); waiting_reads_.pop_front()) {
    LaneRead& read = waiting_reads_.front();
    if (read.reader.expired()) continue;
    ++running_reads_;
    client_.call(kit::events_after_request(read.lane, read.after),
                 lifetime_.bind([this, done = std::move(read.done)](Result<kit::Answer> answer) {
                   --running_reads_;
                   start_reads();
                   done(std::move(answer));
                 }));
  }
}

void Hub::retire(uint16_t number) {
  channels_.erase(number);
  for (const auto& watch : kept_) watch->retire(number);
}

void Hub::drop(Place place) {
  if (dropped_.empty())
    drop_timer_ = ports_.clock.after({}, [this] { std::exchange(dropped_, {}); });
  dropped_.splice(dropped_.end(), kept_, place);
}

void Hub::end_watches() {
  auto all = kept_;  // each one drops itself
  for (const auto& watch : all) watch->time_out();
}

}  // namespace kubus::gateway
