#include "agents/machine/backups/upload.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "agents/machine/backups/archive.h"
#include "agents/machine/backups/inspection.h"
#include "agents/machine/backups/names.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/backups/retention.h"
#include "agents/machine/backups/verified.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/file_system.h"
#include "services/common/host/os/files.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::machine {
namespace {

constexpr const char* kTurnLock = "/backup.lock";

// Differs from that of other clusters with the same name, and from that of a restored copy. With
// volumes it also differs between machines with one host name, which would otherwise delete each
// other's newest snapshots. The names of backups without volumes are released, and stay.
Result<std::string> unique_cluster_name(Session& session, bool volumes) {
  auto system = session.get({&schema::builtin_kind("", "namespaces"), "", "kube-system"});
  if (!system) return system.error();
  auto config = read_config(session.layout());
  if (!config) return config.error();
  std::string node = volumes && config->node != host_name() ? config->node : "";
  auto id = secrets::sha256(
      as_bytes(std::string(system->uid()) + host_name() + session.layout().dir + node));
  return fmt::format("{}-{:02x}", session.client().options().cluster.value(),
                     fmt::join(id.begin(), id.begin() + 4, ""));
}

// The steps of one backup:
//  1. Check the earlier backups, so that a damaged repository gets no further snapshot.
//  2. Copy the archive under a temporary name, and save the claims.
//  3. Check the repositories. A claim whose repository is damaged has failed.
//  4. Write the manifest, and give the archive its name.
//  5. Delete old backups, unless this one has found damage or couldn't check something.
class Upload {
 public:
  Upload(Session& session, const BackupDestination& destination, std::string cluster,
         const BackupSchedule& what, const ClaimProgress& progress, std::string new_schedule)
      : session_(session),
        destination_(destination),
        what_(what),
        progress_(progress),
        new_schedule_(std::move(new_schedule)),
        cluster_(std::move(cluster)),
        name_(backup_name(cluster_, session.host().ports().clock.wall_seconds())),
        ledger_(read_ledger(session.layout(), what.destination)),
        read_until_day_(day_in_ledger()),
        inspection_(destination, &ledger_, due_shares(last_day_before_next(), &read_until_day_)) {}

  Result<Uploaded> run() {
    auto files = destination_.files();
    Status s = files ? inspection_.check_archives(*files) : files.error();
    if (!s) return s.error();
    for (const auto& [name, size] : *files) earlier_.push_back(name);
    auto failures = what_.volumes ? save_with_volumes() : save_objects();
    if (failures) update_ledger();
    // Only a backup with volumes repairs a repository.
    const std::string unchecked = inspection_.unchecked();
    bool repairs = failures && unchecked.empty() &&
                   (what_.volumes || std::ranges::all_of(ledger_.damaged, [](const auto& damage) {
                      return is_archive_name(damage.first);
                    }));
    if (repairs || !inspection_.problem().empty()) ledger_.problem = inspection_.problem();
    warn_unless(write_ledger(session_.layout(), what_.destination, ledger_),
                "the ledger wasn't written");
    warn_unless(report_damage(session_.layout()), "Problems may be out of date");
    if (what_.volumes || !ledger_.problem.empty())
      warn_unless(update_record(), "the record of verified backups is out of date");
    if (!failures) return failures.error();
    return Uploaded{destination_.path(name_), *failures, ledger_.problem, unchecked};
  }

 private:
  // Each backup reads ahead for the days until the next one, so no share waits longer than its
  // turn.
  int64_t last_day_before_next() const {
    constexpr int64_t kDay = 24 * 3600;
    return session_.host().ports().clock.wall_seconds() / kDay + what_.every.count() / kDay;
  }

  int64_t& day_in_ledger() {
    return what_.volumes ? ledger_.files_read_until_day : ledger_.read_until_day;
  }

  Retention retention() const {
    return {session_, destination_, ledger_, cluster_, name_, what_.keep};
  }

  // These two return the claims that have failed.
  Result<std::string> save_objects() {
    if (auto revision = start_archive(); !revision) return revision.error();
    if (Status s = finish_archive(); !s) return s.error();
    if (inspection_.has_passed())
      warn_unless(delete_old_archives(retention(), earlier_, true), kOldRemain);
    return std::string();
  }

  Result<std::string> save_with_volumes() {
    // Before the archive, which must have them.
    auto keys = settle_backup_keys(session_);
    auto revision = keys ? start_archive() : keys.error();
    if (!revision) return revision.error();
    std::string folder = repositories_folder(cluster_);
    auto repositories = Repositories::list(session_, destination_, folder);
    if (!repositories) return repositories.error();
    std::vector<std::string> archives = sort_backup_files(earlier_, name_).with_volumes;
    auto manifests = inspection_.read_manifests(archives);
    if (!manifests) return manifests.error();
    inspection_.check_snapshots(*repositories, *manifests);
    if (!manifests->empty() &&
        find_backup_key(*keys, manifests->rbegin()->second.key_id) == nullptr)
      progress_(
          "the cluster has lost the key of the earlier backups' files, so this one has another; "
          "each backup has its own key among its Secrets",
          "");
    auto manifest =
        save_claims(session_, destination_, keys->front(), *repositories,
                    {folder, name_, *revision, what_.claim_timeout, progress_, ledger_.damaged});
    if (!manifest) return manifest.error();
    Status s = check_claims(*repositories, keys->front(), &*manifest);
    if (s) s = inspection_.check_earlier(*repositories, *keys, *manifests);
    if (s) s = write_manifest(*manifest);
    if (s) s = finish_archive();
    if (!s) return s.error();
    checked_ = {manifest->claims, keys->front()};
    std::erase_if(checked_.claims, [&](const SavedClaim& claim) {
      return inspection_.is_unchecked(claim.repository);
    });
    // Without its manifest, nobody knows which snapshots a backup needs.
    bool knows_all = manifests->size() == archives.size();
    (*manifests)[name_] = *manifest;
    if (inspection_.has_passed()) {
      s = delete_old_archives(retention(), earlier_, false);
      if (s && !knows_all) s = Error(Code::kInvalid, "delete those whose manifest is damaged");
      warn_unless(s ? delete_old_volumes(retention(), *manifests, *keys, *repositories) : s,
                  kOldRemain);
    }
    known_repositories_ = repositories->all();
    for (const auto& [archive, each] : *manifests) {
      for (const SavedClaim& claim : each.claims) known_repositories_.push_back(claim.repository);
    }
    return manifest->failures();
  }

  Status check_claims(const Repositories& repositories, const BackupKey& key,
                      BackupManifest* manifest) {
    const BackupManifest unchecked = *manifest;
    if (Status s = inspection_.check_new(repositories, key, manifest); !s) return s;
    for (size_t i = 0; i < unchecked.claims.size(); ++i) {
      const SavedClaim& claim = manifest->claims[i];
      if (claim.error != unchecked.claims[i].error)
        progress_(claim.title() + ": FAILED: " + claim.error, "");
    }
    return {};
  }

  // While the earlier backups are missing, the ledger keeps them: a share may return.
  void update_ledger() {
    auto files = destination_.files();
    if (inspection_.has_lost_all() || !files) return;
    if (inspection_.unchecked().empty()) day_in_ledger() = read_until_day_;
    std::erase_if(ledger_.damaged, [&](const auto& damage) {
      if (is_archive_name(damage.first)) return !files->contains(damage.first);
      return what_.volumes && inspection_.has_passed() &&
             std::ranges::count(known_repositories_, damage.first) == 0;
    });
    std::erase_if(*files,
                  [&](const auto& file) { return !is_backup_of_cluster(file.first, name_); });
    ledger_.files = *std::move(files);
  }

  Status update_record() const {
    auto files = destination_.files();
    if (!files) return files.error();
    return record_verified(session_.layout(), destination_.path(name_), checked_, ledger_,
                           [&](const std::string& archive) { return !files->contains(archive); });
  }

  static void warn_unless(const Status& s, const char* consequence) {
    if (!s) std::fprintf(stderr, "Warning: %s: %s\n", consequence, s.error().message.c_str());
  }

  Status copy(const std::string& from, const std::string& to) const {
    auto copied = destination_.run({"copyto", destination_.scratch(from), destination_.path(to)},
                                   /*private_files=*/true);
    return copied ? Status() : copied.error();
  }

  // Returns the revision of its objects.
  Result<Revision> start_archive() const {
    ExportOptions options{
        .path = destination_.scratch(name_), .with_secrets = true, .with_volumes = what_.volumes};
    if (!new_schedule_.empty()) options.new_schedule = schedule_as_json(what_, new_schedule_);
    auto fetched = fetch_archive(session_, options);
    if (!fetched) return fetched.error();
    if (Status s = copy(name_, name_ + kIncomplete); !s) return s.error();
    return fetched->last;
  }

  Status write_manifest(const BackupManifest& manifest) const {
    std::string name = manifest_name(name_);
    Status s = write_file(destination_.scratch(name), text_of_manifest(manifest), kSecretMode);
    return s ? copy(name, name) : s;
  }

  // rclone syncs nothing, and a power cut must not take back what was reported as saved.
  Status finish_archive() const {
    auto sync = [this] {
      return destination_.is_local() ? sync_file_system(destination_.root()) : Status();
    };
    std::string path = destination_.path(name_);
    if (Status s = sync(); !s) return s;
    auto moved = destination_.run({"moveto", path + kIncomplete, path});
    return moved ? sync() : moved.error();
  }

  static constexpr const char* kOldRemain = "old backups, or some of their data, remain";

  Session& session_;
  const BackupDestination& destination_;
  const BackupSchedule& what_;
  const ClaimProgress& progress_;
  std::string new_schedule_, cluster_, name_;
  BackupLedger ledger_;
  int64_t read_until_day_;  // once this backup has read its shares
  Inspection inspection_;
  CheckedClaims checked_;
  std::vector<std::string> earlier_;             // the files at the destination before this backup
  std::vector<std::string> known_repositories_;  // that exist, or that a backup needs
};

}  // namespace

std::string Uploaded::shortcomings() const {
  if (unchecked.empty()) return failures;
  if (failures.empty()) return fmt::format("{} was saved, but {}", path, unchecked);
  return failures + "; " + unchecked;
}

bool is_backing_up(const Layout& layout) {
  FileLock probe;
  return !probe.try_take(layout.run() + kTurnLock, O_RDWR) && errno == EWOULDBLOCK;
}

Status await_turn(Session& session, FileLock& lock) {
  constexpr std::chrono::milliseconds kPoll{100};
  std::string path = session.layout().run() + kTurnLock;
  for (bool first = true; !lock.try_take(path, O_RDWR | O_CREAT); first = false) {
    if (errno != EWOULDBLOCK) return errno_error("cannot lock " + path);
    if (first) std::fprintf(stderr, "waiting for another backup of this machine to end\n");
    if (!session.run_for(kPoll)) return Error(Code::kTimeout, "interrupted");
  }
  return {};
}

Result<Uploaded> upload_backup(Session& session, const BackupSchedule& what,
                               const ClaimProgress& progress, const std::string& new_schedule) {
  auto destination = BackupDestination::open(session, what.destination);
  if (!destination) return destination.error();
  auto cluster = unique_cluster_name(session, what.volumes);
  if (!cluster) return cluster.error();
  FileLock turn;
  if (Status s = await_turn(session, turn); !s) return s.error();
  // Names have whole seconds, and a backup with volumes must neither replace another nor be
  // replaced.
  constexpr int64_t kSecondNs = 1'000'000'000;
  bus::Clock& clock = session.host().ports().clock;
  int64_t began = clock.wall_seconds();
  auto out = Upload(session, *destination, *std::move(cluster), what, progress, new_schedule).run();
  if (what.volumes && clock.wall_seconds() == began)
    session.run_for(std::chrono::nanoseconds(kSecondNs - clock.wall_ns() % kSecondNs));
  return out;
}

}  // namespace kubus::machine
