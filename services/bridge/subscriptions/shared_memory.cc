#include "services/bridge/subscriptions/shared_memory.h"

#include <utility>

namespace kubus::bridge {
namespace {

constexpr size_t kLargeDeliveryBytes = 32 << 10, kMaxRunningBytes = 8 << 20;
constexpr std::chrono::seconds kMaxTurn{1};

}  // namespace

std::shared_ptr<const Item> SharedItems::share(Item item) {
  if (items_.size() >= sweep_at_) {
    std::erase_if(items_, [](const auto& entry) { return entry.second.expired(); });
    sweep_at_ = 2 * items_.size() + 1;
  }
  std::weak_ptr<const Item>& known = items_[item.revision];
  std::shared_ptr<const Item> out = known.lock();
  // A purge changes the event of a revision.
  if (!out || out->text != item.text) known = out = std::make_shared<const Item>(std::move(item));
  return out;
}

struct Turns::Entry final : Turn {
  Entry(Turns& t, size_t b, std::function<void()> s) : turns(t), bytes(b), start(std::move(s)) {}
  Entry(const Entry&) = delete;
  ~Entry() override {
    turns.waiting_.remove(this);
    end();
  }
  void end() {
    if (std::exchange(running, false)) turns.running_bytes_ -= bytes;
    turns.start_soon();
  }

  Turns& turns;
  size_t bytes;
  std::function<void()> start;
  bool running = false;
  std::unique_ptr<bus::Timer> limit;
};

bool Turns::is_large(size_t bytes) {
  return bytes >= kLargeDeliveryBytes;
}

std::unique_ptr<Turns::Turn> Turns::wait(size_t bytes, std::function<void()> start) {
  auto entry = std::make_unique<Entry>(*this, bytes, std::move(start));
  waiting_.push_back(entry.get());
  start_soon();
  return entry;
}

void Turns::start_soon() {
  if (!soon_ && !waiting_.empty()) soon_ = clock_.after({}, [this] { start_next(); });
}

void Turns::start_next() {
  soon_.reset();
  while (!waiting_.empty() && running_bytes_ < kMaxRunningBytes) {
    Entry* next = waiting_.front();
    waiting_.pop_front();
    running_bytes_ += next->bytes;
    next->running = true;
    next->limit = clock_.after(kMaxTurn, [next] { next->end(); });
    std::exchange(next->start, nullptr)();
  }
}

}  // namespace kubus::bridge
