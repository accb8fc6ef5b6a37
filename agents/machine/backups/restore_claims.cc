#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <filesystem>

#include "agents/machine/backups/images.h"
#include "agents/machine/backups/names.h"
#include "agents/machine/backups/node_job.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/backups/retention.h"
#include "agents/machine/backups/volumes.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/printable.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/backups/in_use.h"
#include "services/common/kinds/nodes/control_plane.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"
#include "services/common/kinds/storage/volume_snapshots.h"
#include "services/common/net/bytestream/client.h"
#include "services/history/inquiry/claim_standbys.h"

namespace kubus::machine {
namespace {

class ClaimRestorer {
 public:
  ClaimRestorer(Session& session, const BackupDestination& destination, const BackupKey& key,
                const RestoreOptions& options)
      : session_(session),
        destination_(destination),
        key_(key),
        options_(options),
        dialer_(session.host().loop(), session.host().ports()) {}

  // Returns what has happened. kAlreadyExists: the claim has files, which stay.
  Result<std::string> restore(const SavedClaim& saved) {
    if (saved.of_images()) return restore_images(session_, destination_, key_, saved);
    auto claim = bound_claim(saved);
    if (!claim) return claim.error();
    LocalClaim local{*claim, cluster_.volume_of(*claim)};
    if (std::string why = reason_to_leave_out(local.volume); !why.empty())
      return Error(Code::kInvalid, why);
    if (Status s = check_for_user(local); !s) return s.error();
    auto known = cluster_.node_of(*claim);
    std::string present = known ? *known : saved.node;
    if (known && !options_.lost.empty() && cluster_.nodes.contains(present))
      return Error(Code::kConflict, "it has its files on " + present + " by now");
    if (Status s = check_no_standby_copy(*claim); !s) return s.error();
    // With a=b and b=c, a repeated command must not move the claims of a on to c.
    bool arrived = options_.nodes.contains(saved.node) && new_node_for(saved.node) == present;
    std::string node = arrived ? present : new_node_for(present);
    if (Status s = check_target(present, node); !s) return s.error();
    if (Status s = node == present ? check_entitled(local, saved, node) : Status(); !s)
      return s.error();
    if (!known && node == present && !options_.replace) {
      return Error(
          Code::kConflict,
          fmt::format(
              "{}; correct the labels of the nodes, or bind the volume to {} with --replace",
              known.error().message, node));
    }
    bool moves = !known || node != present || options_.trial;
    if (Status s = moves ? check_move(local, present) : Status(); !s) return s.error();
    if (storage::is_pooled(local.volume) && !options_.trial) {
      const int64_t bytes = storage::capacity_of(local.volume).units();
      if (Status s = cluster_.check_pool(node, {{std::string(local.volume.name()), bytes}}); !s)
        return s.error();
    }

    boost::json::object moved = moved_volume(local.volume, cluster_.nodes.at(node), options_.trial);
    backups::Job job = restore_job(local, saved);
    if (moves) job.path = moved.at("spec").at("local").at("path").as_string();
    NodeJob files(session_, dialer_, node);
    if (Status s = files.transfer(job, destination_, saved.repository); !s) {
      if (s.error().code != Code::kAlreadyExists) return s.error();
      // Files that are there before the volume is can't be known to be the claim's.
      return Error(moves ? Code::kConflict : Code::kAlreadyExists,
                   fmt::format("{} on {}; --replace sets them aside", s.error().message, node));
    }
    // Only now, so that no Pod gets there before the files.
    if (Status s = moves ? move(local, present, node) : Status(); !s) return s.error();
    // The objects of a backup are from before its files, and so describe the backup before it.
    if (options_.claim.empty()) report_consistency(session_.layout(), *claim, saved.consistency);
    const std::string& note = files.reply().summary;
    std::string change = node != present ? ", moved from " + present
                         : moves         ? ", which its volume now names"
                                         : "";
    return fmt::format("restored on {}{}{}{}", node, change, note.empty() ? "" : "; ", note) +
           backups::warning_of(saved.consistency);
  }

 private:
  backups::Job restore_job(const LocalClaim& local, const SavedClaim& saved) const {
    backups::Job job = job_for(backups::Job::Action::kRestore, local);
    job.password = key_.password(saved.repository);
    job.snapshot = saved.snapshot;
    // An interrupted attempt may have left its files there.
    job.replace = options_.replace || (job.own && !options_.lost.empty());
    job.partial = options_.partial;
    job.own |= options_.trial;
    job.by_user = options_.user.has_value();
    if (options_.user) job.kept_in = options_.user->kept_in;
    return job;
  }

  // The directory of another volume may have, or lie among, the files of others.
  Status check_for_user(const LocalClaim& local) const {
    if (!options_.user || job_for(backups::Job::Action::kRestore, local).own) return {};
    return Error(Code::kForbidden,
                 "an administrator has made its volume, so only root can restore it");
  }

  Status refresh(std::string_view ns) {
    auto storage = read_storage(session_, std::string(ns));
    if (!storage) return storage.error();
    cluster_ = *std::move(storage);
    return {};
  }

  Object find_claim(const SavedClaim& saved) const {
    auto at = std::ranges::find_if(cluster_.claims, [&](const Object& claim) {
      if (options_.user && claim.uid() != options_.user->claim_uid) return false;
      return claim.ns() == saved.ns && claim.name() == saved.name;
    });
    return at == cluster_.claims.end() ? Object() : *at;
  }

  std::string new_node_for(const std::string& node) const {
    auto at = options_.nodes.find(options_.nodes.contains(node) ? node : "");
    return at == options_.nodes.end() ? node : at->second;
  }

  Status check_target(const std::string& present, const std::string& node) const {
    Status s = cluster_.check_node(node);
    if (s) return s;
    s.error().message +=
        options_.user ? "; a new claim gets another node from its first Pod, and only root can "
                        "move a claim that has a volume"
                      : fmt::format("; name another with --node {}=NEW", present);
    return s;
  }

  // Restored files replace the standby's copy, which may be the last one: the source is down, or
  // has returned with an empty disk. A restored cluster also lists standbys on lost machines.
  Status check_no_standby_copy(const Object& claim) {
    if (options_.trial) return {};
    const auto all = inquiry::read_claim_standbys(session_, std::string(claim.ns()));
    if (!all) return all.error();
    const inquiry::ClaimStandby* copy = inquiry::find_standby_copy(*all, claim.key());
    if (copy == nullptr) return {};
    const bool is_usable = cluster_.check_node(copy->target).ok();
    if (!is_usable && options_.claim.empty()) return {};
    const bool is_behind = is_usable && copy->state.phase != standbys::Phase::kCurrent;
    if (cluster_.check_node(copy->source) && !is_behind) return {};
    return Error(Code::kConflict, copy->restore_advice());
  }

  // The node gets the repository's password, so a label of its own choice isn't enough.
  Status check_entitled(const LocalClaim& local, const SavedClaim& saved,
                        const std::string& node) const {
    if (unproven_node(local, node).empty() || node == saved.node ||
        node == new_node_for(saved.node))
      return {};
    return Error(
        Code::kConflict,
        fmt::format("it was saved from {0}, but its volume now fits {1}; confirm that with "
                    "--node {0}={1}, or name another node with --node {1}=NEW",
                    saved.node, node));
  }

  // A claim that was created again waits for its first Pod, which must not come before the files.
  Result<Object> bound_claim(const SavedClaim& saved) {
    constexpr std::chrono::milliseconds kPoll{200};
    constexpr int kMaxPolls = 150;
    if (Status s = refresh(saved.ns); !s) return s.error();
    Object claim = find_claim(saved);
    if (!claim || claim.terminating())
      return Error(Code::kNotFound, "the claim doesn't exist; create it first, without its Pods");
    if (cluster_.volume_of(claim)) return claim;
    if (!storage::volume_of(claim).empty())
      return Error(Code::kInvalid, "it has lost its volume; delete it and create it again");
    std::string node = new_node_for(saved.node);
    if (Status s = check_target(saved.node, node); !s) return s.error();
    auto its_class = session_.get({&schema::builtin_kind("storage.k8s.io", "storageclasses"), "",
                                   storage::class_of_claim(claim).value_or("")});
    if (its_class && storage::has_snapshots(*its_class)) {
      const int64_t bytes = storage::requested(claim).units();
      if (Status s = cluster_.check_pool(node, {{storage::new_volume_name(claim), bytes}}); !s)
        return s.error();
    }
    boost::json::object patch;
    patch["metadata"].emplace_object()["annotations"].emplace_object()[storage::kSelectedNode] =
        node;
    // With its own uid there, a clone starts empty: its source may be gone.
    if (snapshots::data_source_of(claim))
      patch["metadata"].at("annotations").as_object()[storage::kClonedFrom] = claim.uid();
    auto patched =
        session_.call(kit::merge_patch_request(claim.key(), boost::json::serialize(patch), {}));
    if (!patched) return patched.error();
    for (int i = 0; i < kMaxPolls && session_.run_for(kPoll); ++i) {
      auto now = session_.get(claim.key());
      if (!now) return now.error();
      if (!storage::is_bound(*now)) continue;
      if (Status s = refresh(saved.ns); !s) return s.error();
      if (cluster_.volume_of(*now)) return now;
    }
    return Error(Code::kTimeout, "it gets no volume; `kubus describe` of the claim says why");
  }

  // The Pods of a node that is down can't be stopped, and have no say.
  Status check_move(const LocalClaim& local, const std::string& present) const {
    if (local.volume.terminating()) return Error(Code::kConflict, "its volume is being deleted");
    if (!cluster_.check_node(present)) return {};
    if (std::vector<Object> users = cluster_.users_of(local.claim); !users.empty())
      return backups::claim_in_use(users);
    if (options_.replace) return {};
    return Error(
        Code::kConflict,
        fmt::format("its node {} works; --replace leaves the files there behind", present));
  }

  // The node of a volume can't be changed. In one transaction, the claim is never without one.
  Status move(const LocalClaim& local, const std::string& present, const std::string& node) {
    if (Status s = refresh(local.claim.ns()); !s) return s;
    Object volume = cluster_.volume_of(local.claim);
    if (!volume) return Error(Code::kConflict, "its volume was deleted meanwhile");
    if (Status s = check_move({local.claim, volume}, present); !s) return s;
    if (Status s = cluster_.check_node(node); !s) return s;
    kit::WriteOptions same;
    same.uid = volume.uid();
    wire::RequestT request =
        kit::merge_patch_request(volume.key(), R"({"metadata":{"finalizers":null}})", same);
    auto create = kit::create_request(
        volume.kind(), "", moved_volume(volume, cluster_.nodes.at(node), options_.trial), {});
    if (!create) return create.error();
    request.operations.push_back(
        std::move(kit::delete_request(volume.key(), std::nullopt, same).operations[0]));
    request.operations.push_back(std::move(create->operations[0]));
    // The taint that Kubus has added by itself would keep the claim's Pods from their files.
    const Object& target = cluster_.nodes.at(node);
    if (control_plane::has_own_taint(target)) {
      boost::json::object patch;
      make_object(patch, "spec")["taints"] = control_plane::taints_with(target, "PreferNoSchedule");
      request.operations.push_back(std::move(
          kit::merge_patch_request(target.key(), boost::json::serialize(patch), {}).operations[0]));
    }
    request.atomic = true;
    auto answer = session_.call(std::move(request));
    return answer ? Status() : answer.error();
  }

  Session& session_;
  const BackupDestination& destination_;
  const BackupKey& key_;
  const RestoreOptions& options_;
  stream::StreamClient dialer_;
  ClusterStorage cluster_;
};

// Leaves only the entry whose files `options.claim` gets, under the name of that claim.
Status select_claim(const RestoreOptions& options, BackupManifest* manifest) {
  const SavedClaim source = options.from.name.empty()
                                ? SavedClaim{options.ns, options.claim}
                                : SavedClaim{options.from.ns, options.from.name};
  std::erase_if(manifest->claims, [&](const SavedClaim& saved) {
    return saved.ns != source.ns || saved.name != source.name;
  });
  if (manifest->claims.empty()) {
    return Error(Code::kNotFound,
                 fmt::format("the backup has no {}{}", source.title(),
                             options.from.name.empty()
                                 ? "; --from NAMESPACE/CLAIM takes the files of another claim"
                                 : ""));
  }
  manifest->claims.resize(1);
  manifest->claims.front().ns = options.ns;
  manifest->claims.front().name = options.claim;
  return {};
}

// Returns what has happened to the claim.
Result<std::string> restore_entry(ClaimRestorer& restorer, const SavedClaim& saved, bool alone) {
  if (!saved.left_out.empty() && !alone) return "not in the backup: " + saved.left_out;
  if (saved.snapshot.empty()) {
    return Error(Code::kNotFound,
                 fmt::format("the backup lacks its files: {}{}", saved.left_out,
                             saved.error.empty() ? "" : saved.error + "; use an earlier backup"));
  }
  auto result = restorer.restore(saved);
  if (!result && result.error().code == Code::kAlreadyExists && !alone)
    return "unchanged: " + result.error().message;
  return result;
}

}  // namespace

Result<BackupManifest> fetch_manifest(const BackupDestination& destination,
                                      const std::string& archive) {
  std::string name = manifest_name(archive);
  auto file = destination.download(name);
  if (!file && file.error().code != Code::kNotFound) return file.error();
  if (!file) {
    return Error(
        Code::kNotFound,
        fmt::format("can't read {}, which `kubus backup --volumes` writes beside the backup",
                    destination.path(name)));
  }
  auto manifest = parse_manifest(read_or_empty(*file));
  if (!manifest) manifest.error().message.insert(0, destination.path(name) + ": ");
  return manifest;
}

Result<BackupManifests> manifests_at(const BackupDestination& destination) {
  const std::string suffix = manifest_name(""), copies = destination.scratch("manifests");
  auto copied = destination.run(
      {"copy", "--max-depth=1", "--include=*" + suffix, destination.root(), copies});
  if (!copied && copied.error().code != Code::kNotFound) return copied.error();
  BackupManifests out;
  std::error_code missing;
  for (const auto& file : std::filesystem::directory_iterator(copies, missing)) {
    const std::string name = file.path().filename();
    if (auto manifest = parse_manifest(read_or_empty(file.path())))
      out[name.substr(0, name.size() - suffix.size())] = *std::move(manifest);
  }
  return out;
}

Result<BackupKey> key_of_backup(Session& session, const BackupDestination& destination,
                                const std::string& archive, const BackupManifest& manifest) {
  auto keys = known_backup_keys(session);
  if (keys && find_backup_key(*keys, manifest.key_id) == nullptr) {
    auto file = destination.download(archive);
    keys = file ? backup_keys_from(session.layout().pki(""), *file) : file.error();
  }
  if (!keys) return keys.error();
  if (const BackupKey* key = find_backup_key(*keys, manifest.key_id)) return *key;
  return Error(Code::kConflict,
               "this cluster lacks the key of the backup's files, and can't decrypt the backup's "
               "Secrets, which have it. Name the saved keys with --keys");
}

Result<std::string> restore_claim(Session& session, const BackupDestination& destination,
                                  const BackupKey& key, SavedClaim saved,
                                  const RestoreOptions& options) {
  saved.ns = options.ns;
  saved.name = options.claim;
  return ClaimRestorer(session, destination, key, options).restore(saved);
}

Status restore_claims(Session& session, const RestoreOptions& options) {
  auto [root, archive] = split_path(options.backup);
  auto destination = BackupDestination::open(session, root);
  if (!destination) return destination.error();
  auto manifest = fetch_manifest(*destination, archive);
  if (!manifest) return manifest.error();
  if (Status s = hold_backup(session, archive); !s) return s;
  bool alone = !options.claim.empty();
  if (Status s = alone ? select_claim(options, &*manifest) : Status(); !s) return s;
  auto key = key_of_backup(session, *destination, archive, *manifest);
  if (!key) return key.error();
  ClaimRestorer restorer(session, *destination, *key, options);
  size_t failed = 0;
  for (const SavedClaim& saved : manifest->claims) {
    auto result = restore_entry(restorer, saved, alone);
    if (session.interrupted()) return Error(Code::kTimeout, "interrupted");
    std::string line = printable(saved.title() + ": " +
                                 (result  ? *result
                                  : alone ? result.error().message
                                          : "FAILED: " + result.error().message));
    if (!result && alone) return Error(Code::kConflict, line);
    options.progress(line, "");
    failed += result ? 0 : 1;
  }
  if (manifest->claims.empty()) options.progress("the backup has no claims", "");
  if (failed == 0) return {};
  return Error(Code::kConflict,
               fmt::format("{} of {} claims couldn't be restored; the same command continues with "
                           "those that lack files",
                           failed, manifest->claims.size()));
}

}  // namespace kubus::machine
