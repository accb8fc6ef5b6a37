#include "agents/machine/backups/retention_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "agents/machine/backups/names.h"
#include "schemas/lib/base/strings.h"

namespace kubus::machine {
namespace {

std::vector<std::string> held_archives(const PastRestores& past, int64_t now) {
  if (now >= past.files_at + kHoldAfterRestoreSeconds) return {};
  return split(past.files_from, '/');
}

void spare_held_backups(const RetentionFacts& facts, std::vector<std::string>* outdated) {
  const std::vector<std::string> held = held_archives(facts.restores, facts.now);
  const bool holds_earlier = facts.now < facts.restores.objects_at + kHoldAfterRestoreSeconds;
  const std::string restored = backup_name(facts.cluster, facts.restores.objects_at);
  std::erase_if(*outdated, [&](const std::string& name) {
    if (!is_archive_name(name)) return false;
    return (holds_earlier && name < restored) || std::ranges::count(held, name) > 0;
  });
}

// A damaged backup counts as an incomplete one, and only a complete one displaces a complete one.
std::vector<std::string> outdated_with_volumes(const RetentionFacts& facts,
                                               std::map<std::string, BackupManifest> manifests) {
  for (auto& [archive, manifest] : manifests) {
    for (SavedClaim& claim : manifest.claims) {
      if (facts.damaged.contains(archive) || facts.damaged.contains(claim.repository))
        claim = {.ns = claim.ns, .name = claim.name, .error = "damaged"};
    }
  }
  std::vector<std::string> out = outdated_volume_backups(manifests, facts.saved, facts.keep);
  if (!manifests.at(facts.saved).complete())
    std::erase_if(out,
                  [&](const std::string& archive) { return manifests.at(archive).complete(); });
  spare_held_backups(facts, &out);
  return out;
}

}  // namespace

PastRestores with_restored_files(PastRestores past, const std::string& archive, int64_t now) {
  std::vector<std::string> held = held_archives(past, now);
  std::erase(held, archive);
  held.push_back(archive);
  if (held.size() > kMaxHeldArchives) held.erase(held.begin());
  past.files_at = now;
  past.files_from = fmt::to_string(fmt::join(held, "/"));
  return past;
}

std::vector<std::string> plan_archives(const RetentionFacts& facts,
                                       const std::vector<std::string>& files) {
  BackupFiles sorted = sort_backup_files(files, facts.saved);
  std::erase_if(sorted.others,
                [&](const std::string& name) { return facts.damaged.contains(name); });
  std::vector<std::string> out = outdated_backups(sorted.others, facts.saved, facts.keep);
  std::ranges::copy(sorted.stray_manifests, std::back_inserter(out));
  spare_held_backups(facts, &out);
  return out;
}

VolumePlan plan_volumes(const RetentionFacts& facts,
                        const std::map<std::string, BackupManifest>& manifests,
                        const std::vector<std::string>& repositories) {
  VolumePlan out;
  out.archives = outdated_with_volumes(facts, manifests);
  if (out.archives.empty()) return out;
  std::set<std::string> affected;
  std::map<std::string, VolumePlan::Pruning> needed;
  for (const auto& [archive, manifest] : manifests) {
    const bool is_outdated = std::ranges::count(out.archives, archive) > 0;
    for (const SavedClaim& claim : manifest.claims) {
      if (is_outdated) affected.insert(claim.repository);
      if (is_outdated || claim.snapshot.empty()) continue;
      needed[claim.repository].key_id = manifest.key_id;
      needed[claim.repository].tags.push_back(archive);
    }
  }
  for (const std::string& repository : repositories) {
    if (!needed.contains(repository))
      out.unused.push_back(repository);
    else if (affected.contains(repository) && !facts.damaged.contains(repository))
      out.pruning[repository] = needed.at(repository);
  }
  return out;
}

}  // namespace kubus::machine
