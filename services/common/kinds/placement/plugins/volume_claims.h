// The volumes that Pods claim: which are bound, and which existing or new ones a node offers to the
// others. Loop thread only.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "services/common/kinds/placement/plugins/plugin.h"
#include "services/common/kinds/placement/plugins/volume_drivers.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::scheduler {

inline constexpr std::string_view kInUseReason =
    "node has pod using PersistentVolumeClaim with the same name and ReadWriteOncePod access mode";

// What a Pod claims.
struct VolumeNeeds {
  std::vector<std::string> claims;  // "namespace/name"
  std::vector<std::string> owners;  // of each: the Pod's uid if the claim must belong to it, or ""
};

class VolumeClaims {
 public:
  // An unbound claim, and what it gets on a node.
  struct Choice {
    Object claim;
    Object volume;  // empty: a new one is created there
  };
  enum class Verdict : uint8_t {
    kFits,
    kConflict,
    kNoVolume,
    kInUse,
    kNoRoom,
    kNoPool,
    kPoolReserved,
    kTooMany
  };

  // Returns whether the change concerns scheduling.
  bool on_object(const Object& before, const Object& now);

  // Why no node can take a Pod with these claims, in the words of Kubernetes; "" : some may.
  const std::string& refusal(const VolumeNeeds& needs, uint64_t demand) const;
  // Whether the node can. `demand` identifies `needs`.
  Verdict check(const VolumeNeeds& needs, uint64_t demand, NodeRef node) const;

  // Returns storage::pool_fit() for the new volumes of a node that check() accepts; 0 if none of
  // them is in a pool.
  double pool_fit(const VolumeNeeds& needs, uint64_t demand, const std::string& node) const;

  // Keeps the choice for the Pod's unbound claims until release(). An error: the claims have
  // changed since check().
  Result<std::vector<Choice>> reserve(const VolumeNeeds& needs, const std::string& pod_uid,
                                      const std::string& node);
  void release(const std::string& pod_uid);

  Object claim(const std::string& key) const;

 private:
  struct Unbound {
    Object claim, storage_class;
    std::vector<Object> candidates;  // smallest first
    std::string node;                // where its volume will be; "" : not decided
    bool needs_pool = false;
  };
  // The state of a Pod's claims, independent of the node.
  struct Resolved {
    std::string refusal;
    bool in_use = false;  // by the only Pod that may use it
    std::vector<Object> bound;
    std::vector<Unbound> unbound;
  };
  struct Reservation {
    std::string node;
    std::vector<std::string> volumes, claims;
    storage::PoolDemands pooled = {};
  };

  bool on_pod(const Object& before, const Object& now);
  const Resolved& resolved(const VolumeNeeds& needs, uint64_t demand) const;
  Resolved resolve(const VolumeNeeds& needs) const;
  std::string add(const std::string& key, const std::string& owner, Resolved* out) const;
  std::string add_unbound(const Object& claim, Resolved* out) const;
  bool is_reserved(const std::string& volume) const;
  // The volumes of CSI drivers: their handles or claims, by driver.
  using DriverVolumes = std::map<std::string, std::set<std::string>>;
  void count(const std::string& claim_key, DriverVolumes* out) const;
  bool exceeds_limits(const VolumeNeeds& needs, const std::string& node) const;
  void index_pooled(const Object& before, const Object& now);
  static storage::PoolDemands pool_demands(const Resolved& claims,
                                           const std::vector<Choice>& chosen);
  const storage::Objects& pooled_on(const std::string& node) const;
  storage::PoolDemands with_reserved(storage::PoolDemands wanted, const std::string& node) const;
  Verdict check_pool(storage::PoolDemands wanted, const std::string& node) const;
  static Result<std::vector<Choice>> choose(const Resolved& claims, const storage::NodeView& node);

  storage::Objects claims_, volumes_, classes_, nodes_;
  storage::Objects stops_;                              // the VolumeMoves in the phase Stopping
  storage::Objects reverts_;                            // the VolumeReverts that haven't ended
  std::map<std::string, std::set<std::string>> users_;  // uids of Pods on nodes, by claim
  std::map<std::string, std::multiset<std::string>> on_node_;  // the claims of Pods, by node
  std::map<std::string, storage::Objects> pooled_;             // the volumes in pools, by node
  VolumeDrivers drivers_;
  std::map<std::string, Reservation> reservations_;  // by uid of the Pod
  uint64_t version_ = 0;
  // Views check all nodes for one Pod at a time.
  mutable Resolved last_;
  mutable uint64_t last_demand_ = 0, last_version_ = 0;
};

}  // namespace kubus::scheduler
