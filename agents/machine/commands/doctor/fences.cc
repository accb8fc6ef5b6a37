// The claims whose Pods are fenced on this machine. Without a majority, no object can show that.
#include <fmt/format.h>

#include <boost/json/parse.hpp>

#include "agents/machine/commands/doctor/checks.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/node/pool/lease_ends.h"
#include "services/common/host/os/files.h"

namespace kubus::machine::commands {

Check check_fences(const Layout& layout, std::string_view lease_ends, int64_t now_unix_seconds) {
  Check out{"leases"};
  const pool::LeaseEnds ends = pool::decode_lease_ends(lease_ends);
  if (!ends.empty()) out.summary = fmt::format("{} held", ends.size());
  for (const auto& [uid, end] : ends) {
    if (bus::Duration(end.wall_ns) > std::chrono::seconds(now_unix_seconds)) continue;
    const std::string path = layout.kubelet() + "/standbys/" + uid;
    boost::system::error_code ignored;
    const boost::json::value record = boost::json::parse(read_or_empty(path + ".json"), ignored);
    out.problems.push_back(
        {fmt::format("the lease of pvc/{} in {} has ended, so its Pods are fenced",
                     text_in(record, "name"), text_in(record, "namespace")),
         fmt::format("connect this machine to {} or to a majority of the control plane; if you are "
                     "sure that there was no failover, `touch {}.valid`",
                     text_in(record, "peer"), path)});
  }
  return out;
}

}  // namespace kubus::machine::commands
