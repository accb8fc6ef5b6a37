#include "agents/machine/backups/retention.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <set>

#include "agents/machine/backups/names.h"
#include "agents/machine/backups/report.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/backups/restores.h"

namespace kubus::machine {
namespace {

std::set<std::string> held_archives(const Object& system, int64_t now) {
  if (now >= backups::restored_at(system, backups::kFilesRestoredAt) + kHoldAfterRestoreSeconds)
    return {};
  std::vector<std::string> names =
      split(std::string(system.annotation(backups::kFilesRestoredFrom).value_or("")), '/');
  return {names.begin(), names.end()};
}

// Reads the cluster's record only now, because a restore may have begun during the backup.
Status spare_held_backups(const Retention& r, std::vector<std::string>* outdated) {
  auto system = r.session.get(backups::system_namespace());
  if (!system) return system.error();
  int64_t now = r.session.host().ports().clock.wall_seconds(),
          restored = backups::restored_at(*system);
  const std::set<std::string> held = held_archives(*system, now);
  std::erase_if(*outdated, [&](const std::string& name) {
    if (!is_archive_name(name)) return false;
    if (now < restored + kHoldAfterRestoreSeconds && name < backup_name(r.cluster, restored))
      return true;
    return held.contains(name);
  });
  return {};
}

Status delete_at_destination(const Retention& r, const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    auto deleted = r.destination.run({"deletefile", r.destination.path(name)});
    if (!deleted) return deleted.error();
  }
  return {};
}

// A damaged backup counts as an incomplete one, and only a complete one displaces a complete one.
std::vector<std::string> outdated_with_volumes(const Retention& r, BackupManifests manifests) {
  for (auto& [archive, manifest] : manifests) {
    for (SavedClaim& claim : manifest.claims) {
      if (r.ledger.damaged.contains(archive) || r.ledger.damaged.contains(claim.repository))
        claim = {.ns = claim.ns, .name = claim.name, .error = "damaged"};
    }
  }
  std::vector<std::string> out = outdated_volume_backups(manifests, r.saved, r.keep);
  if (!manifests.at(r.saved).complete())
    std::erase_if(out,
                  [&](const std::string& archive) { return manifests.at(archive).complete(); });
  return out;
}

}  // namespace

Status hold_backup(Session& session, const std::string& archive) {
  constexpr size_t kMaxHeld = 20;  // else a nightly restore of the newest backup would keep all
  auto system = session.get(backups::system_namespace());
  if (!system) return system.error();
  int64_t now = session.host().ports().clock.wall_seconds();
  std::set<std::string> held = held_archives(*system, now);
  if (held.size() >= kMaxHeld) held.erase(held.begin());
  held.insert(archive);
  return annotate_system(session.layout(),
                         {{backups::kFilesRestoredFrom, fmt::to_string(fmt::join(held, "/"))},
                          {backups::kFilesRestoredAt, codec::format_time(now)}});
}

Status delete_old_archives(const Retention& r, const std::vector<std::string>& files,
                           bool counts_them) {
  BackupFiles sorted = sort_backup_files(files, r.saved);
  std::vector<std::string> sound;
  std::ranges::copy_if(sorted.others, std::back_inserter(sound),
                       [&](const std::string& name) { return !r.ledger.damaged.contains(name); });
  std::vector<std::string> outdated = outdated_backups(sound, r.saved, counts_them ? r.keep : 0);
  std::ranges::copy(sorted.stray_manifests, std::back_inserter(outdated));
  if (Status s = spare_held_backups(r, &outdated); !s) return s;
  return delete_at_destination(r, outdated);
}

// The archives go first, so none remains without its files.
Status delete_old_volumes(const Retention& r, BackupManifests manifests, const BackupKeys& keys,
                          Repositories& repositories) {
  std::vector<std::string> outdated = outdated_with_volumes(r, manifests);
  if (Status s = spare_held_backups(r, &outdated); !s || outdated.empty()) return s;
  std::set<std::string> affected;
  for (const std::string& archive : outdated) {
    if (Status s = delete_at_destination(r, {archive, manifest_name(archive)}); !s) return s;
    for (const SavedClaim& claim : manifests.at(archive).claims) affected.insert(claim.repository);
    manifests.erase(archive);
  }
  struct Needed {
    std::vector<std::string> tags;
    const BackupKey* key = nullptr;
  };
  std::map<std::string, Needed> needed;  // by repository
  for (const auto& [archive, manifest] : manifests) {
    for (const SavedClaim& claim : manifest.claims) {
      if (claim.snapshot.empty()) continue;
      needed[claim.repository].tags.push_back(archive);
      needed[claim.repository].key = find_backup_key(keys, manifest.key_id);
    }
  }
  Status first;
  for (const std::string& repository : repositories.all()) {
    auto need = needed.find(repository);
    Status s;
    if (need == needed.end()) {
      s = repositories.remove(repository);
    } else if (affected.contains(repository) && need->second.key != nullptr &&
               !r.ledger.damaged.contains(repository)) {
      s = repositories.keep_only(repository, *need->second.key, need->second.tags);
    }
    if (!s && first) first = Error(s.error().code, repository + ": " + s.error().message);
    if (r.session.interrupted()) break;
  }
  return first;
}

}  // namespace kubus::machine
