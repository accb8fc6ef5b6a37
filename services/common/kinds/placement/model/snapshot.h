// The nodes and what uses them, laid out for scanning: one row of numbers per node, and beside it
// what rarely changes. Updated incrementally from changes of Nodes and Pods, and from placements
// whose events haven't arrived yet. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "schemas/lib/object.h"
#include "services/common/kinds/machine_ports/owners.h"
#include "services/common/kinds/placement/model/demand.h"
#include "services/common/kinds/placement/model/load.h"
#include "services/common/kinds/placement/model/names.h"
#include "services/common/kinds/placement/model/pod_groups.h"

namespace kubus::scheduler {

// Changes after which a Pod may fit where it didn't. Most concern one node. A set of bits.
enum ChangeKind : uint32_t {
  kNoChange = 0,
  kNodeAdded = 1,
  kLabels = 2,
  kTaints = 4,
  kSchedulable = 8,      // uncordoned
  kAllocatable = 16,     // grew
  kResourcesFreed = 32,  // by a Pod that left
  kPortsFreed = 64,      // by the same, or by its owner
  kPodAdded = 128,       // for Pods whose nodes depend on other Pods
  kPodRemoved = 256,     // for the same
  kNodeRemoved = 512,
  kClaims = 1024,  // an object that a plugin follows, or a reservation that was reverted
};
using ChangeSet = uint32_t;

struct Capacity {
  Amounts allocatable{}, used{};
  int64_t scored_cpu = 0, scored_memory = 0;
  friend bool operator==(const Capacity&, const Capacity&) = default;
};

struct Taint {
  NameId key = kNoName, value = kNoName;
  Effect effect = Effect::kAny;
  friend bool operator==(const Taint&, const Taint&) = default;
};

// A Node object, compiled.
struct Facts {
  NameId name = kNoName;
  bool present = false;  // false: Pods are bound to it, but there is no such Node
  bool unschedulable = false;
  bool is_guest = false;
  bool lacks_pushed_images = false;  // it has no image server for them
  NameId os = kNoName;
  std::string zone;                               // "" : none
  std::vector<std::pair<NameId, NameId>> labels;  // sorted
  std::vector<Taint> taints;
  std::vector<std::pair<NameId, int64_t>> images;  // bytes of each, sorted
  Extended extended;                               // allocatable of other resources, sorted
  Amounts allocatable{};
  machine_ports::Record port_owners;
  friend bool operator==(const Facts&, const Facts&) = default;

  std::optional<NameId> label(NameId key) const;
};

// What Pods use besides Capacity.
struct ExtraUsage {
  Extended used;                                // sorted
  std::vector<std::pair<HostPort, int>> ports;  // with the number of Pods that use it, sorted
  friend bool operator==(const ExtraUsage&, const ExtraUsage&) = default;
};

Facts facts_of(const Object& node, Names& names);

// Identifies the Pods of one controller that are spread by default.
using SiblingsId = uint64_t;
inline constexpr SiblingsId kNoSiblings = 0;
// kNoSiblings: the Pod terminates, has no controller, or belongs to a Job or a DaemonSet.
SiblingsId siblings_id_of(const Object& pod);

// The numbers of such Pods, without nominated ones. There are no entries with 0.
struct Siblings {
  std::unordered_map<Row, int32_t> by_row;
  std::map<std::string, int32_t> by_zone;
};

// A Pod that counts on a node.
struct PlacedPod {
  Load load;
  PodGroupPtr pod_group;  // may be null
  SiblingsId siblings = kNoSiblings;
  int32_t priority = 0;
  int64_t since = INT64_MAX;  // its start time in unix seconds
  std::string uid;
  bool daemon = false;  // of a DaemonSet: its replacement can't run on another node
  bool stateless = false;
  bool terminating = false;
  bool nominated = false;  // not there: the node is reserved for it
};
bool is_daemon(const Object& pod);
// Whether a ReplicaSet replaces the Pod, and it has neither a claim nor a path of its node.
bool is_stateless(const Object& pod);
PlacedPod placed_pod_of(const Object& pod, Names& names, PodGroups& pod_groups);
// Adds a load to the usage of a node, or (sign -1) subtracts it.
void add_load(const Load& load, int sign, Capacity* capacity, ExtraUsage* extra_usage);

// A change on a node that may help a waiting Pod.
struct Change {
  Row row = 0;
  ChangeSet kinds = kNoChange;
  PodGroupPtr pod_group = nullptr;  // of the Pod that was added or removed, if any
};

// Pods are named by their key: "namespace/name".
class Snapshot {
 public:
  // Adds or updates the node.
  Change set_node(const Object& node);
  Change remove_node(std::string_view name);

  // Counts the Pod on that node and nowhere else.
  Change place(const std::string& key, std::string_view node, PlacedPod pod);
  // Counts it nowhere.
  Change remove_pod(const std::string& key);
  bool has_pod(const std::string& key) const { return placements_.contains(key); }
  void set_terminating(const std::string& key, bool terminating);

  // ---- rows: some are empty, see Facts::present ----
  Row rows() const { return static_cast<Row>(capacity_.size()); }
  const Capacity& capacity(Row row) const { return capacity_[row]; }
  const Facts& facts(Row row) const { return facts_[row]; }
  const ExtraUsage& extra_usage(Row row) const { return extra_usage_[row]; }
  const std::string& name(Row row) const { return names_.text(facts_[row].name); }
  std::optional<Row> find(NameId node) const;
  size_t nodes() const { return nodes_; }
  struct Placement {
    Row row = 0;
    uint32_t index = 0;  // in pods_on(row)
    PlacedPod pod;
  };
  using Entry = std::pair<const std::string, Placement>;  // by key
  // All Pods that count on it, in no meaningful order.
  const std::vector<Entry*>& pods_on(Row row) const { return pods_on_[row]; }
  // Of all placed Pods, without nominated ones. INT32_MAX: there are none.
  int32_t lowest_priority() const;
  // nullptr: none is placed.
  const Siblings* siblings(SiblingsId id) const;
  // The number of nodes that have the image.
  size_t nodes_with(NameId image) const;

  // ---- log of changes ----
  struct LogEntry {
    Row row = 0;
    bool facts = false;  // the Node object changed; else only its Pods
    int8_t sign = 0;     // 1: a Pod of `pod_group` was added; -1: removed
    bool nominated = false;
    PodGroupPtr pod_group;
  };
  uint64_t position() const { return position_; }
  // false: the log doesn't go back that far.
  bool has_changes_since(uint64_t position) const;
  const LogEntry& log_entry(uint64_t position) const { return log_[position % kLogSize]; }

  Names& names() { return names_; }
  const Names& names() const { return names_; }
  PodGroups& pod_groups() { return pod_groups_; }
  const PodGroups& pod_groups() const { return pod_groups_; }
  // Drops names that the snapshot doesn't use any more. All present NameIds become invalid.
  void drop_unused_names();

 private:
  static constexpr size_t kLogSize = size_t{1} << 14;

  Row row_of(NameId node);
  void add(const Placement& placement, int sign);
  void link(Entry* entry, Row row);
  void unlink(Entry* entry);
  void count_priority(const PlacedPod& pod, int sign);
  void count_group(const Placement& placement, int sign);
  void count_sibling(const Placement& placement, int sign);
  void set_facts(Row row, Facts facts);
  void release_if_empty(Row row);
  void count_images(const Facts& facts, int sign);
  void log(LogEntry entry);

  Names names_;
  std::vector<Capacity> capacity_;
  std::vector<Facts> facts_;
  std::vector<ExtraUsage> extra_usage_;
  std::vector<std::vector<Entry*>> pods_on_;
  std::vector<Row> free_;
  std::unordered_map<NameId, Row> by_name_;
  std::unordered_map<std::string, Placement> placements_;
  std::unordered_map<NameId, size_t> images_;
  std::map<int32_t, size_t> priorities_;  // with the number of Pods that have it
  PodGroups pod_groups_;
  std::unordered_map<SiblingsId, Siblings> siblings_;
  size_t nodes_ = 0;
  std::vector<LogEntry> log_ = std::vector<LogEntry>(kLogSize);
  uint64_t position_ = 0;
};

}  // namespace kubus::scheduler
