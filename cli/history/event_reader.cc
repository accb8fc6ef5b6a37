#include "cli/history/event_reader.h"

#include <algorithm>

#include "bus/kit/temporary.h"
#include "schemas/bus/event_generated.h"
#include "services/common/net/remote/frames.h"
#include "services/history/inquiry/points.h"

namespace kubus::cli {
namespace {

constexpr size_t kMaxWaiting = 10'000;
constexpr std::chrono::milliseconds kRetryAfter{300};
// Until the gateway has reported a change, and then in case it is replaced by an earlier release.
constexpr std::chrono::milliseconds kAskForHeadEvery{200}, kCheckHeadEvery{5000};

}  // namespace

Result<bus::LaneId> lane_for(Session& session, const Invocation& call,
                             const std::vector<kit::EventFilter>& filters) {
  if (filters.size() == 1 && filters.front().kinds.size() == 1) return filters.front().lane();
  // A feed would retry a forbidden lane without end.
  auto check = [&](const bus::LaneId& lane) {
    return session.call(replay::history_request(lane, Revision(UINT64_MAX)));
  };
  bus::LaneId lane;
  if (!call.remote) {
    auto allowed = check(lane);
    return allowed ? Result<bus::LaneId>(lane) : allowed.error();
  }
  for (const kit::EventFilter& filter : filters) {
    std::string ns = filter.namespaces.size() == 1 ? filter.namespaces.front() : "*";
    lane.ns = lane.ns.empty() || lane.ns == ns ? ns : "*";
    if (filter.kinds.size() != 1) continue;
    if (auto allowed = check(filter.lane()); !allowed) return allowed.error();
  }
  return lane;
}

EventReader::EventReader(Session& session, bus::LaneId lane, Revision after, Revision to,
                         bool follow)
    : session_(session),
      lane_(std::move(lane)),
      position_(after),
      to_(to),
      follow_(follow),
      source_(session.client(), lane_) {}

Result<std::optional<kit::EventView>> EventReader::next() {
  static const std::optional<kit::EventView> kEnd;  // gcc may warn of a temporary
  for (;;) {
    if (interrupted_) return kEnd;
    if (auto event = take()) return event;
    if (feed_ == nullptr) {
      if (position_ < to_) {
        if (Status s = read_page(); !s) return s.error();
        continue;
      }
      if (!follow_) return kEnd;
      if (lane_.resource.empty() && !lane_.ns.empty()) {
        if (Status s = await_head(); !s) return s.error();
        continue;
      }
      follow_on();
    }
    interrupted_ = !session_.run_until([&] { return !waiting_.empty() || behind_ || expired_; });
    if (expired_ && waiting_.empty()) {
      return Error(
          Code::kExpired,
          "the events after revision " + std::to_string(position_.value()) +
              " were compacted, or the cluster was restored; they can't be followed without a gap");
    }
  }
}

std::optional<kit::EventView> EventReader::take() {
  if (waiting_.empty()) return std::nullopt;
  kit::EventView event = std::move(waiting_.front());
  waiting_.pop_front();
  position_ = event.revision();
  if (waiting_.empty() && behind_) {  // read the rest page by page again
    feed_.reset();
    behind_ = false;
    to_ = dropped_;
  }
  return event;
}

Status EventReader::read_page() {
  std::optional<Result<replay::Source::Page>> page;
  source_.read(position_, to_, [&](Result<replay::Source::Page> p) { page.emplace(std::move(p)); });
  if (!session_.run_until([&] { return page.has_value(); })) {
    interrupted_ = true;
    return {};
  }
  if (*page) {
    for (kit::EventView& e : (*page)->events) waiting_.push_back(std::move(e));
    Revision complete = std::min((*page)->complete_to, to_);
    if (waiting_.empty()) position_ = std::max(position_, complete);
    return {};
  }
  if (!follow_ || !kit::is_temporary((*page).error())) return (*page).error();
  bool waited = false;
  auto timer = session_.host().ports().clock.after(kRetryAfter, [&] { waited = true; });
  interrupted_ = !session_.run_until([&] { return waited; });
  return {};
}

// A filtered lane has no subject, but the gateway reports its changes.
Status EventReader::await_head() {
  bus::Ports ports = session_.host().ports();
  if (!changes_) {
    changes_ =
        ports.bus.subscribe(bus::Pattern::given(std::string(remote::kChangesPrefix) + lane_.ns),
                            [this](const bus::Message&) { changed_ = changes_reported_ = true; });
  }
  auto timer = ports.clock.after(changes_reported_ ? kCheckHeadEvery : kAskForHeadEvery,
                                 [this] { changed_ = true; });
  interrupted_ = !session_.run_until([this] { return changed_; });
  changed_ = false;
  if (interrupted_) return {};
  auto range = inquiry::history_range(session_, lane_);
  if (!range) {
    changes_reported_ = false;  // retries soon
    return kit::is_temporary(range.error()) ? Status() : range.error();
  }
  to_ = range->newest;
  return {};
}

void EventReader::follow_on() {
  feed_ = std::make_unique<kit::Feed>(
      session_.host().ports(), session_.client(), lane_, position_,
      [this](const kit::EventView& event) {
        behind_ |= waiting_.size() >= kMaxWaiting;
        if (behind_) {
          dropped_ = event.revision();
        } else {
          waiting_.push_back(event);
        }
      },
      [this] { expired_ = true; });
}

}  // namespace kubus::cli
