// The shell around a controller: keys become dirty, one at a time they are reconciled against the
// present state, failures back off, writes carry the cause, and a key waits until the informers
// show its own last write. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/ports/ports.h"

namespace kubus::kit {

// What one reconcile may do: send writes (each finished before the key runs again) and ask to be
// called again.
class Pass {
 public:
  virtual ~Pass() = default;
  virtual const std::string& key() const = 0;
  virtual const Cause& cause() const = 0;  // stamped on every write below
  virtual void create(const schema::KindInfo& kind, std::string_view ns,
                      const boost::json::value& value) = 0;
  virtual void merge_patch(const ObjectKey& key, std::string patch,
                           std::string_view subresource = "", std::string_view uid = "",
                           Revision revision = {}) = 0;
  // Makes the status say what is new. Unless that is urgent it waits for a moment
  // (ReconcilerOptions) for what else there will be to say: the pass ends unfinished, and the key
  // runs again for the same cause.
  virtual void tell_status(const ObjectKey& key, std::string patch, bool urgent,
                           std::string_view uid = "", Revision revision = {}) = 0;
  // For a status that will soon change again: ends the pass in the same way, before the status is
  // computed. Returns false if it has waited long enough, and for `least`.
  virtual bool defer_status(bus::Duration least = {}) = 0;
  virtual void remove(const ObjectKey& key, std::string_view uid = "",
                      std::optional<int64_t> grace_seconds = {}) = 0;
  virtual void send(wire::RequestT request) = 0;
  // The same; `then` is called with the answer before the key may run again, unless the Reconciler
  // ends. Its own failures are the pass' failures all the same.
  virtual void send(wire::RequestT request, std::function<void(const Result<Answer>&)> then) = 0;
  virtual void again_after(bus::Duration delay) = 0;
};

struct ReconcilerOptions {
  std::string name;  // "replicaset"
  bus::Duration backoff_first = std::chrono::milliseconds(20);
  bus::Duration backoff_most = std::chrono::seconds(60);
  size_t at_once = 16;  // keys with writes in flight
  // How long news that is not urgent waits: the longer, the longer the store takes to answer.
  bus::Duration status_wait = std::chrono::milliseconds(100);
  bus::Duration status_wait_most = std::chrono::seconds(15);
};

class Reconciler {
 public:
  // Looks at the informers and decides. Must not block; everything it wants done goes through
  // `pass`.
  using Reconcile = std::function<void(Pass& pass)>;

  Reconciler(bus::Ports ports, Client& client, ReconcilerOptions options,
             std::vector<Informer*> informers, Reconcile reconcile);
  ~Reconciler();
  Reconciler(const Reconciler&) = delete;

  // Adds an informer to those of the constructor, or takes one away before it ends.
  void follow(Informer& informer);
  void forget(const Informer& informer);

  // Marks a key dirty because of `revision` (0: a timer, the start). With a delay, what else
  // happens meanwhile is seen in the same pass. Keys of the first lists wait behind all
  // others instead.
  void add(const std::string& key, Revision revision = {}, bus::Duration delay = {});
  // Returns the delay for news that can wait: 0 while few keys write, and up to a second while many
  // do. Then one write reports several changes.
  bus::Duration gather_time() const;
  // Returns whether a write of the key's last pass left its object at this revision. For handlers:
  // a write whose answer is later than its event isn't known yet. A write without effect leaves
  // the revision of the previous writer.
  bool wrote(const std::string& key, Revision revision) const;
  // A leader's fence for all writes; nullopt: reconcile nothing until set again.
  void set_fence(std::optional<Fence> fence);
  void enable(bool on);

  struct Stats {
    uint64_t passes = 0, failures = 0, waits_for_own_write = 0;
    size_t dirty = 0, in_flight = 0;
  };
  Stats stats() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace kubus::kit
