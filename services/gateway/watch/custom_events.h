// The events of one watch of a custom kind, while they wait for a schema or a conversion. They
// leave in the order in which they were added. Loop thread only.
#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "services/gateway/custom/custom_objects.h"
#include "services/gateway/watch/filter.h"

namespace kubus::gateway {

class CustomEvents : public std::enable_shared_from_this<CustomEvents> {
 public:
  // They may be called during add(), but not after the last reference to this was dropped.
  struct Handlers {
    std::function<void(WatchEventType, const Object&)> event;
    std::function<void(Payload)> frame;
    std::function<void()> drained;
    std::function<void(const Error&)> failed;  // nothing follows
  };

  // `fields` are checked after the conversion.
  CustomEvents(kit::Client& client, CustomObjects& objects, const Format& format,
               selectors::FieldSelector fields, Handlers handlers)
      : client_(client),
        objects_(objects),
        format_(format),
        fields_(std::move(fields)),
        handlers_(std::move(handlers)) {}

  // Returns true if the caller can write the object's event itself.
  bool can_bypass(const Object& object) const;
  // `previous`: the revision of the object before a modification.
  void add(WatchEventType type, Object object, Revision previous);
  // Adds a frame that must not overtake events: a bookmark.
  void add(Payload frame);

  bool empty() const { return queue_.empty(); }
  size_t queued_bytes() const { return bytes_; }

 private:
  struct Item {
    WatchEventType type = WatchEventType::kAdded;
    Object object;  // empty for a frame
    Revision previous;
    Payload frame;
  };

  void start_batch();
  void read_previous(std::vector<Object> objects);
  void convert(std::vector<Object> objects);
  void deliver(const std::vector<Object>& shown);

  kit::Client& client_;
  CustomObjects& objects_;
  Format format_;
  selectors::FieldSelector fields_;
  Handlers handlers_;
  std::deque<Item> queue_;
  size_t bytes_ = 0;
  size_t batch_ = 0;  // items at the front of the queue that are being converted
};

}  // namespace kubus::gateway
