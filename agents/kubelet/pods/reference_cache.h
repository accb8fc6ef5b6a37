// The objects that this node's Pods refer to: read when a container needs them; also kept on disk,
// for when the store is unavailable. The store sends notices about an object only while a Pod of
// the node refers to it, so it is cached only that long. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agents/kubelet/offline/last_known.h"
#include "agents/kubelet/pods/references.h"
#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

class ReferenceCache {
 public:
  ReferenceCache(bus::Ports ports, kit::Client& client, LastKnown& known)
      : ports_(ports), client_(client), known_(known) {}

  // Counts the references of a Pod. With the last one, the object is dropped from memory and disk.
  void hold(const std::string& ns, const std::set<RefKey>& keys);
  void release(const std::string& ns, const std::set<RefKey>& keys);
  // Reads what isn't cached, then calls `done`: in a later turn, or at once if nothing is missing.
  // An object that doesn't exist is no error. The last known version is used while the store
  // doesn't answer.
  void fetch(const std::string& ns, const std::set<RefKey>& keys, std::function<void(Status)> done);
  // Returns the last known versions. Objects that no Pod holds are available only during `done`.
  Lookup lookup(const std::string& ns) const;
  // Whether all were read from the store after their last notice.
  bool is_current(const std::string& ns, const std::set<RefKey>& keys) const;
  // Makes the next fetch read the object, or all objects, again.
  void invalidate(const std::string& ns, const RefKey& key);
  void invalidate_all();

 private:
  struct Fetch;
  struct Read {
    uint64_t sent = 0;
    std::vector<std::shared_ptr<Fetch>> fetches;
  };
  // `read` and `invalidated` are values of `ticks_`: a notice may overtake the reply to a read.
  struct Entry {
    Object object;
    uint64_t read = 0, invalidated = 0;
    int pods = 0, fetches = 0;
    std::shared_ptr<Read> pending;  // the latest, until its reply
    bool is_current() const { return pods > 0 && read > invalidated; }
  };
  struct Fetch {
    std::string ns;
    std::set<RefKey> keys;
    std::function<void(Status)> done;
    size_t missing = 1;  // replies, and one for fetch() itself
    Status result;
  };
  void on_read(const RefKey& key, uint64_t sent, const Result<Object>& object, Fetch& fetch);
  void finish_one(Fetch& fetch);
  // Falls back on the last known version. False: there is none.
  bool recall(const std::string& ns, const RefKey& key);
  void drop_if_unused(const std::string& ns, const RefKey& key);

  bus::Ports ports_;
  kit::Client& client_;
  LastKnown& known_;
  std::map<std::pair<std::string, RefKey>, Entry> entries_;
  uint64_t ticks_ = 0;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
