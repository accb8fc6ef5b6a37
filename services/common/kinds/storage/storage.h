// What PersistentVolumes, claims and StorageClasses say, and which volume suits a claim. Shared by
// the volume controller, the scheduler and the kubelet. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "schemas/lib/object.h"
#include "schemas/lib/quantity.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::storage {

// The built-in provisioner: directories on the disks of nodes.
inline constexpr std::string_view kLocalProvisioner = "kubus.io/local";
// Of classes whose volumes are created by hand.
inline constexpr std::string_view kNoProvisioner = "kubernetes.io/no-provisioner";

// ---- labels, annotations and finalizers ----
// Of a claim: it is bound, or was once.
inline constexpr std::string_view kBindCompleted = "pv.kubernetes.io/bind-completed";
// Of a claim or volume: the other side was chosen by Kubus, not by a user.
inline constexpr std::string_view kBoundByController = "pv.kubernetes.io/bound-by-controller";
inline constexpr std::string_view kProvisionedBy = "pv.kubernetes.io/provisioned-by";
inline constexpr std::string_view kSelectedNode = "volume.kubernetes.io/selected-node";
// On a volume, the node whose kubelet follows it.
inline constexpr std::string_view kHostname = "kubernetes.io/hostname";
inline constexpr std::string_view kClaimProtection = "kubernetes.io/pvc-protection";
inline constexpr std::string_view kVolumeProtection = "kubernetes.io/pv-protection";
// Of a volume of kLocalProvisioner: its directory may exist.
inline constexpr std::string_view kDirectoryFinalizer = "kubus.io/directory";
// Of a Node: the directory that contains those of its volumes.
inline constexpr std::string_view kVolumesDirectory = "kubus.io/volumes-directory";

bool has_finalizer(const Object& object, std::string_view name);
// Merge patches, for the object's present revision.
boost::json::object patch_adding_finalizer(const Object& object, std::string_view name);
boost::json::object patch_removing_finalizer(const Object& object, std::string_view name);

// A claim that a Pod uses.
struct PodClaim {
  std::string volume;      // in the Pod
  std::string name;        // of the claim
  bool ephemeral = false;  // it is created for the Pod and deleted with it
};
std::vector<PodClaim> claims_of(const Object& pod);
// Whether the claim belongs to this Pod, as that of an ephemeral volume must.
bool is_owned_by(const Object& claim, const Object& pod);

// ---- claims ----
// nullopt: it has none, and gets the default class; "" : it wants a volume without a class.
std::optional<std::string> class_of_claim(const Object& claim);
std::string volume_of(const Object& claim);  // spec.volumeName
bool is_bound(const Object& claim);
std::string phase_of(const Object& claim_or_volume);
Quantity requested(const Object& claim);
bool has_access_mode(const Object& claim, std::string_view mode);

// ---- classes ----
bool waits_for_consumer(const Object& storage_class);
bool is_default(const Object& storage_class);
// Returns the name of the newest default class; "" if there is none.
std::string default_class_among(const std::vector<Object>& classes);
std::string provisioner_of(const Object& storage_class);

// ---- volumes ----
Quantity capacity_of(const Object& volume);
std::string class_of_volume(const Object& volume);
// The claim that the volume is reserved for, "namespace/name"; "" : none.
std::string claim_key_of(const Object& volume);
std::string claim_uid_of(const Object& volume);
// Whether the volume is reserved for this claim and not for an earlier one of the same name.
bool is_reserved_for(const Object& volume, const Object& claim);

// ---- nodes ----
struct NodeView {
  std::string_view name;
  selectors::Lookup labels;
};
// Whether the volume's node affinity allows the node.
bool is_reachable(const Object& volume, const NodeView& node);
// Whether the class allows volumes on the node.
bool allows(const Object& storage_class, const NodeView& node);

// ---- which volume suits ----
// By namespace and name, as informers keep them.
using Objects = std::map<std::pair<std::string, std::string>, Object, std::less<>>;

// What a claim requires of a volume.
class Requirements {
 public:
  explicit Requirements(const Object& claim);
  // Returns what the volume lacks, such as "it is too small"; "" : it suits. Ignores the selector,
  // and for whom the volume is reserved.
  std::string mismatch(const Object& volume) const;
  // Whether a volume that nobody reserved can be chosen for the claim.
  bool accepts(const Object& volume) const;

 private:
  std::string class_, mode_, attributes_class_;
  std::vector<std::string> access_modes_;
  Quantity size_;
  std::optional<selectors::LabelSelector> selector_;  // nullopt: invalid, nothing matches
};

// Returns the smallest volume that suits, preferring one that is reserved for the claim already; an
// empty Object if there is none. `allowed` restricts the unreserved ones.
Object best_volume(const Objects& volumes, const Object& claim,
                   const std::function<bool(const Object&)>& allowed);

}  // namespace kubus::storage
