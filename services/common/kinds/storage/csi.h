// What objects say about the volumes of CSI drivers. Shared by the controller that attaches them,
// the scheduler and the kubelet. Pure.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "schemas/lib/object.h"
#include "schemas/lib/quantity.h"

namespace kubus::storage {

// A volume as its driver names it.
struct CsiHandle {
  std::string driver, handle;
  explicit operator bool() const { return !driver.empty(); }
};
// Empty if there is no PersistentVolume, or it is of another type.
CsiHandle csi_handle_of(const Object& volume);
// Returns the volume's name in a Node's status: "kubernetes.io/csi/DRIVER^HANDLE".
std::string attachment_id(const CsiHandle& volume);
// Returns the name of the VolumeAttachment.
std::string attachment_name(const CsiHandle& volume, std::string_view node);
// Returns the SHA-256 digest in hexadecimal digits, of which CSI's names and paths consist.
std::string csi_digest(std::string_view text);

// The size that the claim's status reports. It follows the volume's after an expansion.
Quantity capacity_in_status(const Object& claim);
// Whether volumes must be attached. `driver`: the CSIDriver; empty if there is none.
bool needs_attachment(const Object& driver);
// Whether the PersistentVolume can be on several nodes at once.
bool allows_many_nodes(const Object& volume);
// The Node's status.volumesInUse.
std::set<std::string> volumes_in_use(const Object& node);

}  // namespace kubus::storage
