// The contract between a controller and the process that hosts it.
//
// To add one: a folder here with a file that defines the class and a function `create()`, and the
// folder's name in controllers.cc.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/kit/recorder.h"
#include "bus/ports/ports.h"
#include "services/controllers/index.h"
#include "services/controllers/owners.h"

namespace kubus::kit {
class KindFollower;
class Reconciler;
}  // namespace kubus::kit

namespace kubus::controllers {

namespace nodelifecycle {
class Prober;
}

// One cache per kind for all controllers; most keep only metadata. Controllers add their handlers
// when they are constructed, before start().
class Informers {
 public:
  Informers(bus::Ports ports, kit::Client& client);
  ~Informers();
  Informers(const Informers&) = delete;

  // Whole objects, but Pods, ReplicaSets, Nodes and Endpoints without their managedFields. Created
  // at the first call. The kind must be a stored one of the registry.
  kit::Informer& of(std::string_view group, std::string_view resource);
  // The objects of such a cache by their owners; Pods also by node and label.
  ObjectIndex& index(std::string_view group, std::string_view resource);
  // Of every built-in stored kind except Events, which neither own nor are owned. Kinds without a
  // call of of() keep metadata only, see of_metadata().
  std::vector<kit::Informer*> all_kinds();
  kit::Informer& metadata(std::string_view group, std::string_view resource);
  void start();

  // Makes a controller follow the custom kinds as they come and go: the reconciler waits for their
  // informers, and `handler` gets their changes. When a kind goes, its cached objects are reported
  // as deleted. Objects keep only metadata, unless the diagnosis may have a finding for them.
  void follow_custom(kit::Reconciler& reconciler, kit::Informer::OnChange handler);
  // By the kind's number.
  const std::map<uint16_t, std::unique_ptr<kit::Informer>>& custom() const { return custom_; }
  kit::KindFollower& kinds();

 private:
  struct Follower {
    kit::Reconciler* reconciler;
    kit::Informer::OnChange handler;
  };
  void on_kind(uint16_t number);

  struct Entry {
    bool whole = false;
    std::unique_ptr<kit::Informer> informer;
  };
  Entry& entry_of(const schema::KindInfo& kind);

  bus::Ports ports_;
  kit::Client& client_;
  std::map<std::string, Entry> all_;
  std::map<std::string, ObjectIndex> indexes_;
  std::unique_ptr<kit::KindFollower> kinds_;
  std::map<uint16_t, std::unique_ptr<kit::Informer>> custom_;
  std::vector<Follower> followers_;
};

// Reduces an object to what the garbage collector and the deletion of namespaces need: name, uid,
// revision, owners, finalizers and deletion timestamp.
Object of_metadata(const Object& object);

struct Settings {
  // How long a node may be silent, and a deleted one may return.
  bus::Duration node_grace = std::chrono::seconds(40);
  size_t max_finished_pods = 12'500;  // beyond it, the oldest are deleted
  std::string control_plane = "";     // the nodes that run it, separated by commas
  bool schedulable = false;           // whether that one stays open for Pods
  // Outlives the controllers. Null: Services use the Pods of a dead machine until it is NotReady.
  nodelifecycle::Prober* prober = nullptr;
  std::chrono::seconds keep_volumes = std::chrono::hours(24);  // after their claim's deletion
};

// What all controllers of a process share; outlives them.
struct Shared {
  bus::Ports ports;
  kit::Client& client;
  Informers& informers;
  Settings settings = {};
};

class Controller {
 public:
  virtual ~Controller() = default;
  // The leader's fence; nullopt: this process doesn't lead and must not write.
  virtual void set_fence(std::optional<kit::Fence> fence) = 0;
};

// "namespace/name", the key under which reconcilers know an object.
std::string key_of(const Object& object);
// The object under such a key, if the cache has it.
Object find(const kit::Informer& informer, std::string_view key);
// The revision of a change; 0: it came with a list.
Revision revision_of(const kit::Informer::Change& change);
// The same for a workload, but a listed one whose status lacks its generation has its own revision.
// So it counts as new work, and doesn't wait behind the rest of the list.
Revision revision_to_observe(const kit::Informer::Change& change);

}  // namespace kubus::controllers
