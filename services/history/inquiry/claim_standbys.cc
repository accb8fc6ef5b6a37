#include "services/history/inquiry/claim_standbys.h"

#include <fmt/format.h>

#include "services/history/inquiry/object_reads.h"

namespace kubus::inquiry {

std::string ClaimStandby::title() const {
  std::string out;
  for (const moves::Volume& one : volumes) out += (out.empty() ? "pvc/" : ", pvc/") + one.claim;
  if (out.empty()) out = "pvc/" + key.name;
  return out + " in " + key.ns;
}

std::string ClaimStandby::restore_advice() const {
  return fmt::format(
      "the standby on {} has a copy; `kubus node failover {}` uses it, and `kubus delete "
      "volumestandby/{} -n {}` gives it up",
      target, source, key.name, key.ns);
}

Result<std::vector<ClaimStandby>> read_claim_standbys(Source& source, const std::string& ns) {
  const auto all = read_objects(source, {&standbys::kind(), ns, {}}, "", "", {});
  if (all) return std::vector<ClaimStandby>(all->begin(), all->end());
  if (all.error().code == Code::kNotFound) return std::vector<ClaimStandby>();
  return all.error();
}

const ClaimStandby* find_standby_copy(const std::vector<ClaimStandby>& all,
                                      const ObjectKey& claim) {
  for (const ClaimStandby& one : all) {
    if (one.key.ns == claim.ns && one.has_claim(claim.name) && one.state.has_copy()) return &one;
  }
  return nullptr;
}

}  // namespace kubus::inquiry
