// The live events of each kind, shared by all watchers of that kind: one feed, one ring of recent
// events, and one encoding per event and format.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/feed.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/gateway/api/format.h"
#include "services/gateway/watch/index.h"

namespace kubus::gateway {

// Returns `{"type":…,"object":…}` and a newline.
Payload watch_frame(std::string_view type, std::string_view object);
std::string_view name_of(WatchEventType type);

// An event with its object and the frames already encoded.
class SharedEvent {
 public:
  SharedEvent(kit::EventView event, Object object)
      : event_(std::move(event)), object_(std::move(object)) {}
  const kit::EventView& event() const { return event_; }
  const Object& object() const { return object_; }
  Revision revision() const { return revision_; }
  // Returns the frame. Encoded once per type and format, which includes the kind's version.
  Payload frame(WatchEventType type, const Format& format, const bus::Clock& clock);

 private:
  struct Frame {
    WatchEventType type;
    Format format;
    Payload bytes;
  };

  kit::EventView event_;
  Object object_;
  Revision revision_ = event_.revision();
  std::vector<Frame> frames_;
};

// Follows a channel. Its functions must not add or remove listeners.
class WatchListener {
 public:
  // Called only for events that concern the listener's filter.
  virtual void on_event(SharedEvent& event, WatchEventType type) = 0;
  // Queues all that it writes until release(). Returns itself, or nothing if it queues already.
  virtual std::weak_ptr<WatchListener> hold() = 0;
  virtual void release() = 0;
  // The events after `delivered`, up to the channel's new base, won't be delivered.
  virtual void on_gap(Revision delivered) = 0;

 protected:
  ~WatchListener() = default;
};

// The events of one kind. Loop thread only.
class WatchChannel {
 public:
  WatchChannel(bus::Ports ports, kit::Client& client, const schema::KindInfo& kind, Revision after);

  // The ring holds every event of the kind after this revision, up to position().
  Revision base() const { return base_; }
  // The listeners have received their events up to this revision.
  Revision position() const { return position_; }
  // How often the ring restarted because the events after its position were compacted.
  uint64_t restarts() const { return restarts_; }
  // The first event in the ring after `revision`; nullptr if there is none yet. Precondition:
  // revision >= base().
  std::shared_ptr<SharedEvent> next(Revision revision) const;

  // Passes on the events after position() until the returned token is destroyed. The channel must
  // outlive the token.
  std::shared_ptr<void> listen(const WatchFilter& filter, WatchListener* listener) {
    return index_.add(filter, listener);
  }

 private:
  void on_event(const kit::EventView& event);
  void on_expired();
  void fetch_next_confidential();
  void append(const kit::EventView& event, Object object);
  void deliver(SharedEvent& event);
  void hold(WatchListener& listener, bus::Instant now);
  void release_due();
  void skip_to(Revision revision);

  bus::Clock& clock_;
  kit::Client& client_;
  const schema::KindInfo& kind_;
  Revision base_, position_;
  uint64_t restarts_ = 0;
  std::deque<std::shared_ptr<SharedEvent>> ring_;
  size_t ring_bytes_ = 0;
  std::deque<kit::EventView>
      waiting_;  // events of a confidential kind, until their content is fetched
  Lifetime lifetime_;
  WatchIndex index_;
  std::vector<std::pair<const WatchIndex::Group*, WatchEventType>> matches_;  // of one event
  std::deque<std::pair<bus::Instant, std::weak_ptr<WatchListener>>> held_;    // by their turns
  bus::Instant busy_until_, next_turn_;
  std::unique_ptr<bus::Timer> release_timer_;
  std::unique_ptr<kit::Feed> feed_;
};

// One client's watch.
class Watch {
 public:
  virtual ~Watch() = default;
  // Ends the answer as at its timeout: the client can continue with another watch.
  virtual void time_out() = 0;
  // Calls time_out() soon if this watches the kind with that number.
  virtual void retire(uint16_t number) = 0;
};

class Hub {
 public:
  using Place = std::list<std::shared_ptr<Watch>>::iterator;

  Hub(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}
  // Returns the kind's channel. The first call starts it after revision `after`.
  std::shared_ptr<WatchChannel> channel(const schema::KindInfo& kind, Revision after);
  // Returns null if the kind has no channel yet.
  const WatchChannel* find(const schema::KindInfo& kind) const;
  // Reads events with the gateway's own rights, unless `reader` ends first. Only a few such reads
  // run at a time, because the store queues them with those of the channels.
  void read_lane(bus::LaneId lane, Revision after, std::weak_ptr<void> reader,
                 kit::Client::Done<kit::Answer> done);
  // Owns a watcher until it is dropped. drop() destroys it in a later turn of the event loop, since
  // the watcher may be the caller.
  Place keep(std::shared_ptr<Watch> watch) { return kept_.insert(kept_.end(), std::move(watch)); }
  void drop(Place place);
  void end_watches();
  // Ends the watches of a kind whose definition has changed. Later ones get a new channel.
  void retire(uint16_t number);

 private:
  struct LaneRead {
    bus::LaneId lane;
    Revision after;
    std::weak_ptr<void> reader;
    kit::Client::Done<kit::Answer> done;
  };
  void start_reads();

  bus::Ports ports_;
  kit::Client& client_;
  std::map<uint16_t, std::shared_ptr<WatchChannel>> channels_;
  std::list<std::shared_ptr<Watch>> kept_, dropped_;
  std::unique_ptr<bus::Timer> drop_timer_;
  std::deque<LaneRead> waiting_reads_;
  size_t running_reads_ = 0;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
