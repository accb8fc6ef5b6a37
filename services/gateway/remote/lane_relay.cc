#include "services/gateway/remote/lane_relay.h"

#include "bus/kit/feed.h"
#include "bus/kit/requests.h"
#include "bus/kit/temporary.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::gateway {
namespace {

// Limits the reads of a busy lane.
constexpr bus::Duration kReadDelay = std::chrono::milliseconds(10);
constexpr bus::Duration kRetryDelay = std::chrono::seconds(1);
// A quiet lane is read too: its last event may have been lost, or the user's permission.
constexpr bus::Duration kCheckInterval = std::chrono::seconds(5);

}  // namespace

LaneRelay::LaneRelay(const RemotePeer& peer, uint32_t number, bus::LaneId lane)
    : peer_(peer), number_(number), lane_(std::move(lane)) {
  read_after(kReadDelay);
}

void LaneRelay::resume() {
  if (std::exchange(stalled_, false)) read();
}

void LaneRelay::on_change() {
  if (!std::exchange(changed_, true) && !reading_ && !stalled_) read_after(kReadDelay);
}

void LaneRelay::read_after(bus::Duration delay) {
  timer_ = peer_.ports.clock.after(delay, [this] { read(); });
}

void LaneRelay::read() {
  stalled_ = !peer_.has_room();
  if (stalled_) return;
  changed_ = false;
  reading_ = true;
  wire::RequestT request = kit::events_after_request(lane_, position_);
  request.operations[0]->without_objects = is_filtered();
  peer_.call(std::move(request),
             lifetime_.bind([this](const Result<kit::Answer>& answer) { on_answer(answer); }));
}

void LaneRelay::on_answer(const Result<kit::Answer>& answer) {
  reading_ = false;
  Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
  if (!status) return on_error(status.error());
  const wire::Outcome& outcome = answer->outcome();
  Revision newest(outcome.revision());
  if (newest < position_) return begin_at(newest);
  for (flatbuffers::uoffset_t i = 0; outcome.events() && i < outcome.events()->size(); ++i) {
    stalled_ = !peer_.has_room();
    if (stalled_) return;
    const auto* bytes = outcome.events()->Get(i)->bytes();
    ByteView view = bytes ? ByteView(bytes->data(), bytes->size()) : ByteView();
    auto event = kit::EventView::from(answer->payload().part(view), peer_.ports.kinds);
    if (!event) return on_error(Error(Code::kInternal, "the store sent a malformed event"));
    position_ = event->revision();
    if (!is_filtered()) {
      peer_.send(remote::FrameType::kEvent, number_, as_text(view));
    } else if (i == 0) {
      peer_.send(remote::FrameType::kChanged, number_, {});
    }
  }
  // A filtered lane advances over events that the user may not watch.
  std::string_view token = text_of(outcome.continue_token());
  auto complete = leading_integer<uint64_t>(token);
  position_ = std::max(position_, Revision(complete));
  if (position_ < Revision(outcome.head())) {
    changed_ = true;
  } else {
    position_ = newest;
  }
  read_after(changed_ ? kReadDelay : kCheckInterval);
}

void LaneRelay::on_error(const Error& error) {
  if (error.code == Code::kExpired) position_ = kUnknown;
  if (error.code == Code::kExpired || kit::is_temporary(error)) {
    changed_ = true;  // further events don't hasten the next attempt
    return read_after(kRetryDelay);
  }
  events_.clear();
  peer_.send(remote::FrameType::kRefused, number_, error.message);
}

void LaneRelay::subscribe() {
  const bus::Subjects& subjects = peer_.client.subjects();
  auto add = [this](const bus::Pattern& pattern) {
    events_.push_back(
        peer_.ports.bus.subscribe(pattern, [this](const bus::Message&) { on_change(); }));
  };
  if (!is_filtered() || lane_.ns == "*") return add(subjects.events_of(lane_));
  std::string prefix = subjects.events_of({}).str();
  prefix.pop_back();  // the wildcard
  add(bus::Pattern::given(prefix.append("*.*.").append(bus::escape_token(lane_.ns)).append(".*")));
  add(subjects.events_of({"", "namespaces", "", lane_.ns, ""}));
}

// Also after a compaction or a restore. The client's feed requests earlier events itself.
void LaneRelay::begin_at(Revision revision) {
  position_ = revision;
  if (events_.empty()) subscribe();
  peer_.send(is_filtered() ? remote::FrameType::kChanged : remote::FrameType::kFollowing, number_,
             {});
  changed_ = true;  // perhaps before the subscription
  read_after(kReadDelay);
}

}  // namespace kubus::gateway
