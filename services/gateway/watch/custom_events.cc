#include "services/gateway/watch/custom_events.h"

#include "bus/kit/requests.h"

namespace kubus::gateway {
namespace {

constexpr size_t kBatchBytes = 512 << 10;

}  // namespace

bool CustomEvents::can_bypass(const Object& object) const {
  return queue_.empty() && fields_.everything() &&
         (format_.shape == Shape::kPartial || is_shown_as_stored(object, *format_.kind));
}

void CustomEvents::add(WatchEventType type, Object object, Revision previous) {
  bytes_ += object.bytes().size();
  bool compared = !fields_.everything() && type != WatchEventType::kAdded;
  queue_.push_back({type, std::move(object), compared ? previous : Revision(), {}});
  if (batch_ == 0) start_batch();
}

void CustomEvents::add(Payload frame) {
  if (queue_.empty()) return handlers_.frame(std::move(frame));
  queue_.emplace_back().frame = std::move(frame);
}

// An item that is compared with its previous version is alone in its batch.
void CustomEvents::start_batch() {
  std::vector<Object> objects;
  size_t bytes = 0;
  for (const Item& item : queue_) {
    if (batch_ > 0 && (item.previous || queue_.front().previous || bytes > kBatchBytes)) break;
    ++batch_;
    if (!item.object) continue;
    objects.push_back(item.object);
    bytes += item.object.bytes().size();
  }
  if (queue_.front().previous) return read_previous(std::move(objects));
  convert(std::move(objects));
}

// Appends the previous version of the one object, if the store still has it.
void CustomEvents::read_previous(std::vector<Object> objects) {
  wire::RequestT request = kit::request_for(wire::Verb::Get, objects.front().key());
  request.operations[0]->revision = queue_.front().previous.value();
  request.operations[0]->match = wire::ListMatch::Exact;
  client_.call(std::move(request), [weak = weak_from_this(), objects = std::move(objects)](
                                       const Result<kit::Answer>& answer) mutable {
    auto self = weak.lock();
    if (!self) return;
    if (const auto* bytes = answer ? answer->outcome().object() : nullptr) {
      Payload payload = answer->payload().part({bytes->data(), bytes->size()});
      if (auto before = Object::from(*self->format_.kind, payload)) objects.push_back(*before);
    }
    self->convert(std::move(objects));
  });
}

void CustomEvents::convert(std::vector<Object> objects) {
  objects_.show(*format_.kind, std::move(objects),
                [weak = weak_from_this()](const Result<std::vector<Object>>& shown) {
                  auto self = weak.lock();
                  if (!self) return;
                  if (!shown) return self->handlers_.failed(shown.error());
                  self->deliver(*shown);
                });
}

void CustomEvents::deliver(const std::vector<Object>& shown) {
  auto next = shown.begin();
  for (size_t i = 0; i < batch_; ++i) {
    Item item = std::move(queue_.front());
    queue_.pop_front();
    if (!item.object) {
      handlers_.frame(std::move(item.frame));
      continue;
    }
    bytes_ -= item.object.bytes().size();
    const Object& object = *next++;
    bool matches = matches_fields(fields_, object);
    // Without the previous version, a client gets an event too many rather than too few.
    bool matched = !item.previous ? matches : next == shown.end() || matches_fields(fields_, *next);
    bool was = item.type != WatchEventType::kAdded && matched;
    if (item.type != WatchEventType::kDeleted && matches) {
      handlers_.event(was ? WatchEventType::kModified : WatchEventType::kAdded, object);
    } else if (was) {
      handlers_.event(WatchEventType::kDeleted, object);
    }
  }
  batch_ = 0;
  if (queue_.empty()) return handlers_.drained();
  start_batch();
}

}  // namespace kubus::gateway
