// The leases of a machine's claims (kinds/storage/standbys.h), in a file that outlasts the kubelet
// but no boot. It has an entry while a fence may hold the Pods of that VolumeStandby.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "bus/ports/clock.h"

namespace kubus::pool {

// A lease ends when either clock says so, because a pause of the machine may stop one of them.
struct LeaseEnd {
  bus::Instant at;
  int64_t wall_ns = 0;
  bool is_confined = false;  // the claim's namespace

  // Returns a negative time once it has ended.
  bus::Duration left(const bus::Clock& clock) const;
  bool operator==(const LeaseEnd&) const = default;
};
using LeaseEnds = std::map<std::string, LeaseEnd>;  // by the uid of the VolumeStandby

std::string lease_ends_file(const std::string& cluster_id);
std::string encode_lease_ends(const LeaseEnds& ends);
// Returns none for a damaged text.
LeaseEnds decode_lease_ends(std::string_view text);

}  // namespace kubus::pool
