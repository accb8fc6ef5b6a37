#include "agents/machine/backups/choice.h"

#include <algorithm>
#include <functional>

#include "agents/machine/backups/names.h"

namespace kubus::machine {
namespace {

enum class Soundness : uint8_t { kTorn, kCompanionTorn, kSound };

struct BackupCandidate {
  std::string path;
  int64_t time = 0;
  std::set<std::string> claims = {};  // the claim and its companions, as far as it has them
  Soundness soundness = Soundness::kSound;
};

BackupCandidate candidate_of(const FoundBackup& backup, const LostClaim& claim) {
  BackupCandidate out{backup.path, time_of_backup(backup.path).value_or(0)};
  for (const SavedClaim& saved : backup.claims) {
    const bool is_itself = saved.name == claim.name;
    if (saved.ns != claim.ns || !(is_itself || claim.companions.contains(saved.name))) continue;
    out.claims.insert(saved.name);
    if (saved.consistency.is_torn())
      out.soundness =
          std::min(out.soundness, is_itself ? Soundness::kTorn : Soundness::kCompanionTorn);
  }
  return out;
}

}  // namespace

BackupChoice choose_backup(const FoundBackups& found, const LostClaim& claim) {
  std::vector<BackupCandidate> all;
  for (const FoundBackup& backup : found) all.push_back(candidate_of(backup, claim));
  std::erase_if(all, [&](const BackupCandidate& one) { return !one.claims.contains(claim.name); });
  if (!claim.verified.empty()) {
    const auto at = std::ranges::find(all, claim.verified, &BackupCandidate::path);
    if (at == all.end()) return {claim.verified};
    std::erase_if(all, [verified = *at](const BackupCandidate& one) {
      if (is_archive_name(one.path)) return one.time > verified.time;
      return !std::ranges::includes(one.claims, verified.claims);
    });
  }
  if (all.empty()) return {};
  // Two destinations can have backups of the same second.
  std::ranges::stable_sort(all, std::greater(), [&](const BackupCandidate& one) {
    return std::pair(one.time, one.path == claim.verified);
  });
  const auto best = std::ranges::max_element(all, {}, &BackupCandidate::soundness);
  return {best->path, best == all.begin() ? "" : all.front().path};
}

}  // namespace kubus::machine
