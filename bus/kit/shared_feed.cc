#include "bus/kit/shared_feed.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "bus/kit/informer_support.h"

namespace kubus::kit {

struct SharedLane : std::enable_shared_from_this<SharedLane> {
  using Follower = SharedFeed::Follower;

  // A callback may destroy any follower, and with the last one this lane.
  template <class F>
  void each_follower(F f) {
    auto self = shared_from_this();
    // NOLINTNEXTLINE(modernize-loop-convert): a callback may add followers.
    for (size_t i = 0; i < followers.size(); ++i) {
      if (auto follower = followers[i].lock(); follower && !follower->expired) f(*follower);
    }
  }

  void on_event(const EventView& event) {
    each_follower([&](Follower& follower) {
      if (event.revision() <= follower.position) return;
      follower.position = event.revision();
      follower.on_event(event);
    });
  }

  void on_expired() {
    expired = true;
    each_follower([](Follower& follower) {
      follower.expired = true;
      follower.on_expired();
    });
  }

  void on_current(Revision revision) {
    each_follower([&](Follower& follower) {
      follower.position = std::max(follower.position, revision);
      follower.on_current(follower.position);
    });
  }

  // Reuses places instead of removing them, because each_follower() may be running.
  void add(const std::shared_ptr<Follower>& follower) {
    auto unused = std::ranges::find_if(followers, &std::weak_ptr<Follower>::expired);
    (unused == followers.end() ? followers.emplace_back() : *unused) = follower;
  }

  bus::LaneId id;
  std::unique_ptr<Feed> feed;
  bool expired = false;
  std::vector<std::weak_ptr<Follower>> followers;
};

SharedFeed::SharedFeed(bus::Ports ports, Client& client, const bus::LaneId& lane, Revision after,
                       Feed::OnEvent on_event, Feed::OnExpired on_expired,
                       Feed::OnCurrent on_current)
    : follower_(std::make_shared<Follower>(
          Follower{after, std::move(on_event), std::move(on_expired), std::move(on_current)})) {
  std::vector<std::weak_ptr<SharedLane>>& lanes = shared_lanes(client);
  std::erase_if(lanes, [](const auto& one) { return one.expired(); });
  auto found = std::ranges::find_if(lanes, [&](const auto& one) { return one.lock()->id == lane; });
  if (found != lanes.end()) {
    lane_ = found->lock();
    if (std::exchange(lane_->expired, false) || lane_->feed->position() > after)
      lane_->feed->restart(after);
  } else {
    lanes.emplace_back(lane_ = std::make_shared<SharedLane>());
    SharedLane* shared = lane_.get();
    shared->id = lane;
    shared->feed = std::make_unique<Feed>(
        ports, client, lane, after, [shared](const EventView& e) { shared->on_event(e); },
        [shared] { shared->on_expired(); }, [shared](Revision r) { shared->on_current(r); });
  }
  lane_->add(follower_);
}

}  // namespace kubus::kit
