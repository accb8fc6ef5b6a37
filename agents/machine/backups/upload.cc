#include "agents/machine/backups/upload.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <set>

#include "agents/machine/backups/archive.h"
#include "agents/machine/backups/names.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/file_lock.h"
#include "services/common/host/os/file_system.h"
#include "services/common/host/os/files.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::machine {
namespace {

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

// One backup at a time: each deletes what it takes for the remains of earlier ones.
Status await_turn(Session& session, FileLock& lock) {
  constexpr std::chrono::milliseconds kPoll{100};
  std::string path = session.layout().run() + "/backup.lock";
  for (bool first = true; !lock.try_take(path, O_RDWR | O_CREAT); first = false) {
    if (errno != EWOULDBLOCK) return errno_error("cannot lock " + path);
    if (first) std::fprintf(stderr, "waiting for another backup of this machine to end\n");
    if (!session.run_for(kPoll)) return Error(Code::kTimeout, "interrupted");
  }
  return {};
}

class Upload {
 public:
  Upload(Session& session, const BackupDestination& destination, std::string cluster, int64_t keep)
      : session_(session),
        destination_(destination),
        cluster_(std::move(cluster)),
        name_(backup_name(cluster_, session.host().ports().clock.wall_seconds())),
        keep_(keep) {}

  Result<Uploaded> save_objects() {
    if (auto revision = start_archive(); !revision) return revision.error();
    if (Status s = finish_archive(); !s) return s.error();
    warn_unless(delete_outdated(nullptr));
    return Uploaded{destination_.path(name_)};
  }

  Result<Uploaded> save_with_volumes(std::chrono::seconds timeout, const ClaimProgress& progress) {
    // Before the archive, which must have it.
    auto key = BackupKey::read(session_, true);
    auto revision = key ? start_archive() : key.error();
    if (!revision) return revision.error();
    std::string folder = repositories_folder(cluster_);
    auto repositories = Repositories::list(session_, destination_, *key, folder);
    if (!repositories) return repositories.error();
    auto manifest = save_claims(session_, destination_, *key, *repositories,
                                {folder, name_, *revision, timeout, progress});
    if (!manifest) return manifest.error();
    std::string name = manifest_name(name_);
    Status s = write_file(destination_.scratch(name), text_of_manifest(*manifest), kSecretMode);
    if (s) s = copy(name, name);
    if (s && destination_.is_local()) s = sync_file_system(destination_.root());
    if (s) s = finish_archive();
    if (!s) return s.error();
    warn_unless(delete_outdated(&*repositories));
    return Uploaded{destination_.path(name_), manifest->failures()};
  }

 private:
  static void warn_unless(const Status& s) {
    if (!s)
      std::fprintf(stderr, "Warning: old backups, or some of their data, remain: %s\n",
                   s.error().message.c_str());
  }

  Status rclone(std::vector<std::string> words) const {
    auto lines = destination_.run(std::move(words));
    return lines ? Status() : lines.error();
  }

  // --metadata keeps the file private where the destination has modes.
  Status copy(const std::string& from, const std::string& to) const {
    return rclone({"copyto", "--metadata", destination_.scratch(from), destination_.path(to)});
  }

  // Returns the revision of its objects.
  Result<Revision> start_archive() const {
    auto fetched =
        fetch_archive(session_, {.path = destination_.scratch(name_), .with_secrets = true});
    if (!fetched) return fetched.error();
    if (Status s = copy(name_, name_ + kIncomplete); !s) return s.error();
    return fetched->last;
  }

  Status finish_archive() const {
    std::string path = destination_.path(name_);
    return rclone({"moveto", path + kIncomplete, path});
  }

  Status delete_files(const std::vector<std::string>& names) const {
    for (const std::string& name : names) {
      if (Status s = rclone({"deletefile", destination_.path(name)}); !s) return s;
    }
    return {};
  }

  // Backups with and without volumes are counted apart. `repositories` null: this one has none.
  Status delete_outdated(Repositories* repositories) const {
    auto listed = destination_.run({"lsf", "--files-only", destination_.root()});
    if (!listed) return listed.error();
    BackupFiles files = sort_backup_files(*listed, name_);
    Status s = delete_files(outdated_backups(files.others, name_, repositories ? 0 : keep_));
    if (s) s = delete_files(files.stray_manifests);
    if (!s || repositories == nullptr || keep_ == 0 || std::ssize(files.with_volumes) <= keep_)
      return s;
    auto manifests = read_manifests(files.with_volumes);
    return manifests ? delete_with_volumes(*std::move(manifests), *repositories)
                     : manifests.error();
  }

  Result<std::map<std::string, BackupManifest>> read_manifests(
      const std::vector<std::string>& archives) const {
    std::string folder = destination_.scratch("manifests");
    // Only the ID, because the cluster's name can have the characters of patterns.
    std::string pattern = manifest_name("/*" + cluster_.substr(cluster_.rfind('-')) + "-*");
    Status s =
        rclone({"copy", "--max-depth=1", "--include=" + pattern, destination_.root(), folder});
    if (!s) return s.error();
    std::map<std::string, BackupManifest> out;
    for (const std::string& archive : archives) {
      std::string name = manifest_name(archive);
      auto manifest = parse_manifest(read_or_empty(folder + "/" + name));
      if (!manifest) return Error(Code::kBadRequest, name + ": " + manifest.error().message);
      out.emplace(archive, *std::move(manifest));
    }
    return out;
  }

  // The archives go first, so none remains without its files.
  Status delete_with_volumes(std::map<std::string, BackupManifest> manifests,
                             Repositories& repositories) const {
    std::vector<std::string> outdated = outdated_volume_backups(manifests, name_, keep_);
    if (outdated.empty()) return {};
    std::set<std::string> affected;
    for (const std::string& archive : outdated) {
      if (Status s = delete_files({archive, manifest_name(archive)}); !s) return s;
      for (const SavedClaim& claim : manifests.at(archive).claims)
        affected.insert(claim.repository);
      manifests.erase(archive);
    }
    std::map<std::string, std::vector<std::string>> tags;  // by repository
    for (const auto& [archive, manifest] : manifests) {
      for (const SavedClaim& claim : manifest.claims) {
        if (!claim.snapshot.empty()) tags[claim.repository].push_back(archive);
      }
    }
    Status first;
    for (const std::string& repository : repositories.all()) {
      if (tags.contains(repository) && !affected.contains(repository)) continue;
      if (Status s = repositories.keep_only(repository, tags[repository]); !s && first)
        first = Error(s.error().code, repository + ": " + s.error().message);
      if (session_.interrupted()) break;
    }
    return first;
  }

  Session& session_;
  const BackupDestination& destination_;
  std::string cluster_, name_;
  int64_t keep_;
};

}  // namespace

Result<Uploaded> upload_backup(Session& session, const BackupSchedule& what,
                               const ClaimProgress& progress) {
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
  Upload upload(session, *destination, *std::move(cluster), what.keep);
  auto out =
      what.volumes ? upload.save_with_volumes(what.claim_timeout, progress) : upload.save_objects();
  if (what.volumes && clock.wall_seconds() == began)
    session.run_for(std::chrono::nanoseconds(kSecondNs - clock.wall_ns() % kSecondNs));
  return out;
}

}  // namespace kubus::machine
