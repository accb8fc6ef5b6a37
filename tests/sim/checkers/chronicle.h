// The reference for all checkers: every event of the cluster in order, received by an observer
// without faults of its own, and the state that follows from them.
#pragma once

#include <flatbuffers/flatbuffers.h>

#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/feed.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/story.h"

namespace kubus::sim {

using State = std::map<ObjectKey, Object>;

class Chronicle {
 public:
  // `before`: the object that the event replaces; empty if there was none.
  using Listener = std::function<void(const kit::EventView& event, const Object& before)>;

  Chronicle(Cluster& cluster, Story& story);

  void listen(Listener listener) { listeners_.push_back(std::move(listener)); }
  const std::vector<kit::EventView>& events() const { return events_; }
  const State& state() const { return state_; }
  Object find(const ObjectKey& key) const;  // empty if it doesn't exist
  // Returns all objects of a kind, by resource name.
  std::vector<Object> all(std::string_view resource, std::string_view ns = "") const;
  Revision position() const { return feed_.position(); }
  kit::Client& client() { return client_; }

 private:
  void on_event(const kit::EventView& event);
  void tell(const kit::EventView& event, const Object& before);

  Story& story_;
  kit::Client client_;
  kit::Feed feed_;
  std::vector<kit::EventView> events_;
  State state_;
  std::vector<Listener> listeners_;
};

// Returns the key of the object of an event. Its kind is null if it is unknown.
ObjectKey key_of(const wire::Event& event);
// Names the object of an event: "pods/default/web".
std::string name_of(const wire::Event& event);

}  // namespace kubus::sim
