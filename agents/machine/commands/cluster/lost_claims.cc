#include "agents/machine/commands/cluster/lost_claims.h"

#include <fmt/format.h>

#include "agents/machine/backups/choice.h"
#include "agents/machine/backups/ledger.h"
#include "agents/machine/backups/names.h"
#include "agents/machine/commands/cluster/backup_arguments.h"
#include "agents/machine/commands/cluster/claim_places.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/printable.h"
#include "services/history/inquiry/claim_standbys.h"
#include "services/history/inquiry/only_copies.h"
#include "services/history/inquiry/people.h"

namespace kubus::machine::commands {
namespace {

// Returns the backups of the cluster and of these namespaces' users at a destination, without the
// claims that are damaged there, or that only have the name of a present claim.
Result<FoundBackups> backups_at(Session& session, const ClusterStorage& cluster,
                                const std::string& root, const std::set<std::string>& namespaces) {
  auto keys = known_backup_keys(session);
  if (!keys) return keys.error();
  std::vector<std::string> folders{root};
  for (const std::string& name : namespaces) {
    if (auto ns = session.get({&schema::builtin_kind("", "namespaces"), "", name}))
      folders.push_back(path_at(root, users_folder(name, ns->uid())));
  }
  std::map<std::pair<std::string_view, std::string_view>, Object> claims;
  for (const Object& claim : cluster.claims) claims[{claim.ns(), claim.name()}] = claim;
  const BackupLedger ledger = read_ledger(session.layout(), root);
  FoundBackups out;
  for (const std::string& folder : folders) {
    auto destination = BackupDestination::open(session, folder);
    auto manifests = destination ? manifests_at(*destination) : destination.error();
    if (!manifests) return manifests.error();
    for (auto& [name, manifest] : *manifests) {
      const std::string archive = backup_of_file(manifest_name(name));
      const BackupKey* key = find_backup_key(*keys, manifest.key_id);
      if (key == nullptr || ledger.damaged.contains(archive)) continue;
      std::erase_if(manifest.claims, [&](const SavedClaim& saved) {
        const auto claim = claims.find({saved.ns, saved.name});
        return claim == claims.end() || saved.snapshot.empty() ||
               ledger.damaged.contains(saved.repository) || !key->has_saved(claim->second, saved);
      });
      out.push_back({destination->path(archive), std::move(manifest.claims)});
    }
  }
  return out;
}

// Looks at this machine's destination, and at those of the verified backups.
FoundBackups find_backups(Session& session, const ClusterStorage& cluster,
                          const std::vector<inquiry::OnlyCopy>& copies) {
  std::set<std::string> roots, namespaces;
  if (std::string own = own_destination(session.layout()); !own.empty())
    roots.insert(path_at(own, ""));
  for (const inquiry::OnlyCopy& copy : copies) {
    namespaces.insert(copy.claim.ns);
    if (check_destination(copy.backup)) roots.insert(split_path(copy.backup).first);
  }
  FoundBackups out;
  for (const std::string& root : roots) {
    auto found = backups_at(session, cluster, root, namespaces);
    if (found) {
      std::ranges::move(*found, std::back_inserter(out));
    } else {
      fmt::print(stderr, "Warning: the backups in {} can't be listed: {}\n", printable(root),
                 printable(found.error().message));
    }
  }
  return out;
}

std::string warning_of_older_backup(const RestoreOptions& one, const std::string& newest,
                                    int64_t now_ns) {
  auto age = [&](const std::string& backup) {
    return inquiry::time_ago(time_of_backup(backup).value_or(0) * std::nano::den, now_ns);
  };
  return fmt::format(
      "{}: its newest backup, from {}, may have a corrupt database. It gets the one from {}, and "
      "lacks all later writes. To try the newest, remove the Pods and run `kubus restore {} "
      "--claim {} -n {} --replace`",
      SavedClaim{one.ns, one.claim}.title(), age(newest), age(one.backup), printable(newest),
      one.claim, one.ns);
}

Status restore_lost_claim(Session& session, const RestoreOptions& all,
                          const inquiry::OnlyCopy& copy, const ClaimPlace& place,
                          const FoundBackups& found) {
  RestoreOptions one = all;
  one.ns = copy.claim.ns;
  one.claim = copy.claim.name;
  const BackupChoice choice =
      choose_backup(found, {one.ns, one.claim, place.companions, copy.backup});
  if (one.backup.empty() && !check_destination(copy.backup)) {
    return Error(
        Code::kNotFound,
        fmt::format("it has no verified backup on record. Name one with `kubus restore {} --lost "
                    "{}`, or delete the claim and its Pod to start empty",
                    choice.backup.empty() ? "BACKUP" : choice.backup, all.lost));
  }
  if (one.backup.empty()) one.backup = choice.backup;
  if (one.nodes.empty() && !place.node) return place.node.error();
  if (one.nodes.empty()) one.nodes[""] = *place.node;
  const std::string source = "; the backup is " + printable(one.backup);
  one.progress = [&](const std::string& line, const std::string& output) {
    all.progress(line + source, output);
  };
  if (!choice.newer_torn.empty())
    all.progress(warning_of_older_backup(one, choice.newer_torn, session.now_ns()), "");
  Status restored = restore_claims(session, one);
  if (!restored) restored.error().message += source;
  if (!restored && all.backup.empty() && one.backup != copy.backup)
    restored.error().message += fmt::format(
        ". The last verified backup is another one; use it with `kubus restore {} --lost {}`",
        printable(copy.backup), all.lost);
  return restored;
}

// The cluster deletes these Pods too, but up to a minute later. So a failure costs only time.
void delete_stranded_pods(Session& session, const std::vector<Object>& pods,
                          const std::string& node) {
  for (const Object& pod : pods) {
    kit::WriteOptions same;
    same.uid = pod.uid();
    if (pod.field("spec.nodeName") == node)
      (void)session.call(kit::delete_request(pod.key(), 0, same));
  }
}

}  // namespace

Status restore_lost_claims(Session& session, const RestoreOptions& options) {
  auto cluster = read_storage(session, "");
  auto copies = cluster ? inquiry::only_copies_on(session, options.lost) : cluster.error();
  if (!copies) return copies.error();
  const auto spares = inquiry::read_claim_standbys(session);
  if (!spares) return spares.error();
  bool has_spares = false;
  for (const inquiry::ClaimStandby& one : *spares) {
    if (one.source != options.lost || !one.state.has_copy()) continue;
    has_spares = true;
    options.progress(one.title() + ": left alone: " + one.restore_advice(), "");
  }
  std::erase_if(*copies, [&](const inquiry::OnlyCopy& copy) {
    return inquiry::find_standby_copy(*spares, copy.claim) != nullptr;
  });
  if (cluster->nodes.contains(options.lost)) {
    return Error(
        Code::kConflict,
        fmt::format("the node {0} is in the cluster, and its files are newer than a backup. If "
                    "its machine is gone, first run `kubus node remove {0} --lost`",
                    options.lost));
  }
  if (copies->empty() && !has_spares) {
    return Error(Code::kNotFound, fmt::format("no claim has its files on a node named {}: check "
                                              "the name, unless its claims are restored already",
                                              printable(options.lost)));
  }
  std::set<ObjectKey> left;
  for (const inquiry::OnlyCopy& copy : *copies) left.insert(copy.claim);
  auto places = choose_claim_places(session, *cluster, left);
  if (!places) return places.error();
  const FoundBackups found =
      options.backup.empty() ? find_backups(session, *cluster, *copies) : FoundBackups();
  for (const inquiry::OnlyCopy& copy : *copies) {
    Status s = restore_lost_claim(session, options, copy, places->at(copy.claim), found);
    if (session.interrupted()) return Error(Code::kTimeout, "interrupted");
    if (s) {
      left.erase(copy.claim);
      continue;
    }
    std::string title = SavedClaim{copy.claim.ns, copy.claim.name}.title() + ": ";
    std::string why =
        s.error().message.substr(s.error().message.starts_with(title) ? title.size() : 0);
    options.progress(printable(title + "FAILED: " + why), "");
  }
  for (const Object& claim : cluster->claims) {
    if (places->contains(claim.key()) && !left.contains(claim.key()))
      delete_stranded_pods(session, cluster->users_of(claim), options.lost);
  }
  if (left.empty()) return {};
  return Error(
      Code::kConflict,
      fmt::format("{} of {} claims couldn't be restored; the same command continues with them",
                  left.size(), copies->size()));
}

}  // namespace kubus::machine::commands
