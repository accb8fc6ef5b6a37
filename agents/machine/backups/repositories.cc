#include "agents/machine/backups/repositories.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <cstdlib>
#include <filesystem>

#include "agents/machine/backups/helper.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/distribution.h"
#include "services/common/kinds/backups/job.h"

namespace kubus::machine {

Result<Repositories> Repositories::list(Session& session, const BackupDestination& destination,
                                        const std::string& folder) {
  auto files = destination.run(
      {"lsf", "--recursive", "--files-only", "--max-depth=4", "--include=/" + folder + "/*/config",
       "--include=/" + folder + "/*/{locks,snapshots}/*", destination.root()});
  if (!files) return files.error();
  Repositories out(session, destination);
  for (const std::string& file : *files) {
    std::vector<std::string_view> parts = split_text(file, '/');
    if (parts.size() < 3) continue;
    Listed& listed = out.listed_[fmt::format("{}/{}", parts[0], parts[1])];
    listed.has_config |= parts[2] == "config";
    listed.locked |= parts[2] == "locks";
    if (parts[2] == "snapshots") listed.snapshots.emplace(parts.back());
  }
  return out;
}

Status Repositories::read(Session& session, const BackupDestination& destination,
                          const std::string& repository, const BackupKey& key,
                          std::vector<std::string> words, const OnOutput& on_output) {
  words.insert(words.begin(), {"--no-lock", "--no-cache", "--quiet"});
  auto done = Repositories(session, destination)
                  .run_restic(repository, key, std::move(words), nullptr, on_output);
  return done ? Status() : done.error();
}

std::vector<std::string> Repositories::all() const {
  std::vector<std::string> out;
  for (const auto& [repository, listed] : listed_) out.push_back(repository);
  return out;
}

std::string Repositories::successor(const std::string& first,
                                    const std::map<std::string, std::string>& damaged) const {
  std::string prefix = first + ".";
  int number = 1;
  for (auto at = listed_.lower_bound(prefix); at != listed_.end() && at->first.starts_with(prefix);
       ++at)
    number = std::max(number, leading_integer<int>(at->first.substr(prefix.size())));
  auto name = [&] { return number == 1 ? first : prefix + std::to_string(number); };
  while (damaged.contains(name())) ++number;
  return name();
}

Status Repositories::prepare(const std::string& repository, const BackupKey& key) {
  auto known = listed_.find(repository);
  bool is_new = known == listed_.end() || !known->second.has_config;
  if (!is_new && !known->second.locked) return {};
  if (auto done = run_restic(repository, key, {is_new ? "init" : "unlock"}); !done)
    return done.error();
  listed_[repository].has_config = true;
  listed_[repository].locked = false;
  return {};
}

Result<std::string> Repositories::save(const std::string& repository, const BackupKey& key,
                                       const std::string& tag, const std::string& directory) {
  if (Status s = prepare(repository, key); !s) return s.error();
  auto snapshot = run_restic(repository, key, {"backup", "--tag=" + tag, directory});
  if (!snapshot || backups::is_snapshot_id(*snapshot)) return snapshot;
  return Error(Code::kInternal, "restic has named no snapshot");
}

Status Repositories::restore(const SavedClaim& saved, const BackupKey& key,
                             const std::string& directory) const {
  auto done = run_restic(saved.repository, key,
                         {"restore", "--no-lock", "--target=" + directory, saved.snapshot});
  return done ? Status() : done.error();
}

Status Repositories::keep_only(const std::string& repository, const BackupKey& key,
                               const std::vector<std::string>& tags) {
  if (Status s = prepare(repository, key); !s) return s;
  std::vector<std::string> words{"forget", "--prune", "--group-by="};
  for (const std::string& tag : tags) words.push_back("--keep-tag=" + tag);
  auto done = run_restic(repository, key, std::move(words));
  return done ? Status() : done.error();
}

Status Repositories::remove(const std::string& repository) {
  auto purged = destination_.run({"purge", destination_.path(repository)});
  if (purged) listed_.erase(repository);
  return purged ? Status() : purged.error();
}

Status Repositories::check_listed(const SavedClaim& claim) const {
  auto listed = listed_.find(claim.repository);
  if (listed == listed_.end() || !listed->second.has_config)
    return Error(Code::kInvalid, "the repository or its file \"config\" is missing");
  auto snapshot = listed->second.snapshots.lower_bound(claim.snapshot);
  if (snapshot != listed->second.snapshots.end() && snapshot->starts_with(claim.snapshot))
    return {};
  return Error(Code::kInvalid, "the snapshot " + claim.snapshot + " is missing");
}

// It is damage only if the check fails twice, and the destination delivers the files in question.
Status Repositories::check(const std::string& repository, const BackupKey& key,
                           const std::string& reading) const {
  // Without a lock it also works on a destination that is full or read-only.
  std::vector<std::string> words{"check", "--no-lock", "--quiet"};
  if (!reading.empty()) words.push_back(reading);
  for (bool first = true;; first = false) {
    FailedCheck failure;
    auto checked = run_restic(repository, key, words, &failure);
    if (checked) return {};
    if (checked.error().code != Code::kInternal) return checked.error();
    std::vector<std::string> download{"hashsum", "sha256", "--download",
                                      destination_.path(repository)};
    std::ranges::move(failure.filters(), std::back_inserter(download));
    auto sums = destination_.run(std::move(download));
    if (!sums) return sums.error();
    if (first) continue;
    if (failure.shows_damage(*sums)) return Error(Code::kInvalid, checked.error().message);
    return Error(Code::kUnavailable, checked.error().message);
  }
}

Result<uint64_t> Repositories::restored_bytes(const SavedClaim& claim, const BackupKey& key) const {
  auto line = run_restic(claim.repository, key, {"stats", "--no-lock", "--json", claim.snapshot});
  if (!line) return line.error();
  boost::system::error_code ignored;
  return static_cast<uint64_t>(number_in(boost::json::parse(*line, ignored), "total_size"));
}

Result<std::string> Repositories::run_restic(const std::string& repository, const BackupKey& key,
                                             std::vector<std::string> words, FailedCheck* failure,
                                             const OnOutput& on_output) const {
  std::string program = find_program("restic");
  if (program.empty()) {
    return Error(Code::kUnavailable,
                 "restic is not installed on the machine that takes the backup; there, " +
                     how_to_install("restic"));
  }
  std::string location =
      (destination_.is_local() ? "local:" : "rclone:") + destination_.path(repository);
  words.insert(words.begin(), {program, "--repo=" + location, "--cleanup-cache",
                               "--cache-dir=" + destination_.cache()});
  auto variables = backups::restic_variables(key.password(repository));
  const char* path = std::getenv("PATH");
  variables["PATH"] = fmt::format(
      "{}:{}", std::filesystem::path(destination_.command({})[0]).parent_path().string(),
      path != nullptr ? path : "/usr/bin:/bin");
  backups::ResticOutput output;
  std::string last;
  auto on_line = [&](std::string_view line) {
    output.add(last = line);
    if (failure != nullptr) failure->add(line);
  };
  auto code = run_helper(
      session_, {.argv = std::move(words), .variables = std::move(variables), .on_line = on_line},
      false, on_output);
  if (code && failure != nullptr) failure->set_exit_code(*code);
  Status result = code ? output.result(*code) : code.error();
  if (!result) return result.error();
  return output.snapshot().empty() ? last : output.snapshot();
}

}  // namespace kubus::machine
