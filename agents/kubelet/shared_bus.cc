#include "agents/kubelet/shared_bus.h"

#include <map>

namespace kubus::kubelet {

struct SharedBus::Shared {
  // A handler may add or remove any subscription, its own included, or destroy the bus.
  void deliver(const bus::Message& message) {
    uint64_t last = handlers.empty() ? 0 : handlers.rbegin()->first;
    for (auto at = handlers.begin(); at != handlers.end() && at->first <= last;) {
      auto [id, handler] = *at;
      (*handler)(message);
      at = handlers.upper_bound(id);
    }
  }

  std::map<uint64_t, std::shared_ptr<Handler>> handlers;
  std::unique_ptr<bus::Subscription> subscription;
};

class SharedBus::Handle : public bus::Subscription {
 public:
  Handle(const std::shared_ptr<ByPattern>& all, std::string pattern, uint64_t id)
      : all_(all), pattern_(std::move(pattern)), id_(id) {}
  ~Handle() override {
    auto all = all_.lock();
    if (!all) return;
    std::shared_ptr<Shared> shared = all->at(pattern_);
    auto handler = shared->handlers.extract(id_);  // its end may remove other subscriptions
    if (shared->handlers.empty()) all->erase(pattern_);
  }

 private:
  std::weak_ptr<ByPattern> all_;
  std::string pattern_;
  uint64_t id_;
};

std::unique_ptr<bus::Subscription> SharedBus::subscribe(const bus::Pattern& pattern,
                                                        Handler handler) {
  uint64_t id = next_++;
  std::shared_ptr<Shared>& shared = (*all_)[pattern.str()];
  if (!shared) {
    shared = std::make_shared<Shared>();
    shared->subscription = bus_.subscribe(
        pattern, [all = std::weak_ptr(all_), weak = std::weak_ptr(shared)](const bus::Message& m) {
          auto keep = all.lock();
          if (auto target = weak.lock()) target->deliver(m);
        });
  }
  shared->handlers.emplace(id, std::make_shared<Handler>(std::move(handler)));
  return std::make_unique<Handle>(all_, pattern.str(), id);
}

}  // namespace kubus::kubelet
