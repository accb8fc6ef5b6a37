#include "services/bridge/subscriptions/shared_bus.h"

#include <vector>

namespace kubus::bridge {

struct SharedBus::Group {
  std::vector<std::weak_ptr<Handler>> handlers;
  std::unique_ptr<bus::Subscription> subscription;
};

struct SharedBus::Member : bus::Subscription {
  std::shared_ptr<Group> group;
  std::shared_ptr<Handler> handler;
};

std::unique_ptr<bus::Subscription> SharedBus::subscribe(const bus::Pattern& pattern,
                                                        Handler handler) {
  std::erase_if(groups_, [](const auto& entry) { return entry.second.expired(); });
  auto member = std::make_unique<Member>();
  member->handler = std::make_shared<Handler>(std::move(handler));
  member->group = groups_[pattern.str()].lock();
  if (!member->group) {
    groups_[pattern.str()] = member->group = std::make_shared<Group>();
    member->group->subscription =
        bus_.subscribe(pattern, [group = member->group.get()](const bus::Message& message) {
          // A handler can end its own subscription, and with it the group.
          const auto handlers = group->handlers;
          for (const auto& weak : handlers) {
            if (auto alive = weak.lock()) (*alive)(message);
          }
        });
  }
  std::erase_if(member->group->handlers, [](const auto& weak) { return weak.expired(); });
  member->group->handlers.push_back(member->handler);
  return member;
}

}  // namespace kubus::bridge
