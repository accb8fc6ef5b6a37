#include "agents/machine/backups/verify.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "agents/machine/backups/inspection.h"
#include "agents/machine/backups/machine_facts.h"
#include "agents/machine/backups/names.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/backups/upload.h"
#include "agents/machine/backups/verified.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/lib/base/printable.h"
#include "services/common/host/os/programs.h"
#include "services/history/records/file/file.h"

namespace kubus::machine {
namespace {

bool could_not_read(const Error& error) {
  return error.code == Code::kUnavailable || error.code == Code::kTimeout;
}

class Verification {
 public:
  Verification(Session& session, const VerifyOptions& options, BackupLedger* ledger)
      : session_(session), options_(options), ledger_(*ledger) {}

  Status run(const std::string& backup) {
    auto [root, name] = split_path(backup);
    // `kubus backup FILE` needs no rclone, so its verification doesn't either.
    if (backup.starts_with('/') && !exists(manifest_name(backup)) &&
        !ledger_.files.contains(manifest_name(name)))
      return without_files(check_objects(backup, name), name);
    auto destination = BackupDestination::open(session_, root);
    auto archive = destination ? destination->download(name) : destination.error();
    if (!archive) return archive.error();
    Status objects = check_objects(*archive, name);
    auto manifest = fetch_manifest(*destination, name);
    if (!manifest && manifest.error().code == Code::kNotFound &&
        !ledger_.files.contains(manifest_name(name)))
      return without_files(objects, name);
    if (!objects || !manifest) return objects ? manifest.error() : objects;
    auto keys = backup_keys_from(options_.keys, *archive);
    if (!keys) return keys.error();
    const BackupKey* key = find_backup_key(*keys, manifest->key_id);
    if (key == nullptr)
      return Error(Code::kInvalid, "neither the keys nor its Secrets have the key of its files");
    return check_claims(*destination, *manifest, *key);
  }

  const CheckedClaims& checked() const { return checked_; }

 private:
  Status without_files(Status objects, const std::string& name) const {
    if (objects && had_volumes_)
      return Error(Code::kInvalid, "the files of its claims need " + manifest_name(name) +
                                       ", which isn't beside it");
    if (objects) options_.progress("it has no files of claims", "");
    return objects;
  }

  // With the program that restores.
  Status check_objects(const std::string& file, const std::string& name) {
    if (Status s = read_whole_archive(file); !s) {
      if (s.error().code == Code::kInvalid)
        ledger_.damaged[name] = name + " is damaged: " + s.error().message;
      return s;
    }
    ledger_.damaged.erase(name);
    auto reader = archive::FileReader::open(file);
    if (!reader) return reader.error();
    had_volumes_ = read_machine_facts((*reader)->header().settings).with_volumes;
    if (!(*reader)->header().with_secrets)
      return Error(Code::kInvalid, "it is an export, which has no Secrets");
    std::error_code ignored;
    const Layout& layout = session_.layout();
    std::string folder =
        (exists(layout.run()) ? layout.run()
                              : std::filesystem::temp_directory_path(ignored).string()) +
        "/verify-" + session_.host().ports().random.uuid();
    auto temporary = TemporaryDirectory::create(folder);
    if (!temporary) return temporary.error();
    std::vector<std::string> store{find_program("kubus-store"), "--state", folder + "/store",
                                   "--secrets-keys", options_.keys + "/secrets.keys"};
    auto with = [&](std::vector<std::string> more) {
      more.insert(more.begin(), store.begin(), store.end());
      return output_of_program(more);
    };
    auto done = with({"--restore", file, "--quiet"});
    if (done) done = with({"--check"});
    if (!done) return done.error();
    options_.progress("the objects and their history load, and the keys decrypt all Secrets", "");
    return {};
  }

  Status check_claims(const BackupDestination& destination, const BackupManifest& manifest,
                      const BackupKey& key) {
    std::vector<std::string> failures;
    std::optional<Repositories> repositories;
    for (const SavedClaim& claim : manifest.claims) {
      if (claim.snapshot.empty()) {
        options_.progress(
            claim.title() +
                (claim.error.empty() ? ": left out: " : ": FAILED when it was saved: ") +
                claim.left_out + claim.error,
            "");
        if (!claim.error.empty()) failures.push_back("it lacks the files of " + claim.title());
        continue;
      }
      if (!repositories) {
        auto listed = Repositories::list(session_, destination,
                                         claim.repository.substr(0, claim.repository.find('/')));
        if (!listed) return listed.error();
        repositories.emplace(*std::move(listed));
      }
      Status s = repositories->check_listed(claim);
      if (s) s = repositories->check(claim.repository, key, "--read-data");
      if (!s && s.error().code != Code::kInvalid) {
        if (failures.empty())
          return Error(Code::kUnavailable, claim.title() + ": " + s.error().message);
        return Error(Code::kInvalid, fmt::to_string(fmt::join(failures, "; ")));
      }
      const std::string readable =
          ": all files are readable" + backups::warning_of(claim.consistency);
      options_.progress(claim.title() + (s ? readable : ": FAILED: " + s.error().message), "");
      if (s)
        ledger_.damaged.erase(claim.repository);
      else
        failures.push_back(ledger_.damaged[claim.repository] = damage_of_claim(claim, s.error()));
    }
    checked_ = {manifest.claims, key};
    return failures.empty() ? Status()
                            : Error(Code::kInvalid, fmt::to_string(fmt::join(failures, "; ")));
  }

  Session& session_;
  const VerifyOptions& options_;
  BackupLedger& ledger_;
  CheckedClaims checked_;
  bool had_volumes_ = false;
};

}  // namespace

Result<std::string> resolve_backup(Session& session, const std::string& backup) {
  std::error_code ignored;
  bool is_local = backup.starts_with('/');
  if (is_local ? !std::filesystem::is_directory(backup, ignored) : is_archive_name(backup))
    return backup;
  auto destination = BackupDestination::open(session, backup);
  auto files = destination ? destination->files() : destination.error();
  if (!files) return files.error();
  std::erase_if(*files, [](const auto& file) { return !is_archive_name(file.first); });
  if (files->empty()) return Error(Code::kNotFound, backup + " has no backup");
  // Other machines may save here too, and a cluster that was restored on a new one has a new ID.
  const BackupLedger ledger = read_ledger(session.layout(), backup);
  auto rank = [&](const auto& file) {
    bool is_own =
        !ledger.files.empty() && is_backup_of_cluster(ledger.files.begin()->first, file.first);
    return std::pair(is_own, file.first.substr(file.first.rfind('-') + 1));  // which is the time
  };
  return destination->path(std::ranges::max_element(*files, {}, rank)->first);
}

Result<std::string> verify_backup(const Layout& layout, const VerifyOptions& options) {
  std::unique_ptr<Session> session = Session::without_cluster(layout);
  FileLock turn;
  if (Status s = exists(layout.run()) ? await_turn(*session, turn) : Status(); !s) return s.error();
  auto backup = resolve_backup(*session, options.backup);
  if (!backup) return backup;
  auto [root, name] = split_path(*backup);
  BackupLedger ledger = read_ledger(layout, root);
  // Another machine's backup, or a mistyped name, says nothing about this machine's.
  bool is_own = !ledger.files.empty() && is_backup_of_cluster(ledger.files.begin()->first, name);
  const size_t known_damage = ledger.damaged.size();
  Verification verification(*session, options, &ledger);
  Status result = verification.run(*backup);
  auto is_gone = [&](const std::string& archive) {
    return !result && result.error().code == Code::kNotFound && backup->ends_with(archive);
  };
  if (lock_owner(layout.lock()) != 0 && !session->interrupted() &&
      exists(layout.credentials("controllers"))) {
    if (Status s = record_verified(layout, *backup, verification.checked(), ledger, is_gone); !s)
      std::fprintf(stderr, "Warning: the result wasn't recorded: %s\n", s.error().message.c_str());
  }
  const bool is_unchecked = !result && could_not_read(result.error());
  if (!result)
    result.error().message.insert(
        0, name + (is_unchecked ? " couldn't be checked: " : " can't be restored: "));
  if (is_own && !session->interrupted() && !is_unchecked &&
      (result || ledger.files.contains(name) || ledger.damaged.size() > known_damage)) {
    ledger.problem = result ? "" : result.error().message;
    // The user has looked at the destination, and accepts what it has now.
    if (result && !ledger.files.contains(name)) ledger.files.clear();
    Status noted = write_ledger(layout, root, ledger);
    if (noted && lock_owner(layout.lock()) != 0) noted = report_damage(layout);
    if (result) result = noted;
  }
  return result ? backup : result.error();
}

}  // namespace kubus::machine
