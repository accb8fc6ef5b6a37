#include "agents/machine/backups/names.h"

#include <fnmatch.h>

#include <algorithm>
#include <cctype>
#include <ctime>
#include <functional>
#include <set>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/backups/user_names.h"

namespace kubus::machine {
namespace {

constexpr std::string_view kArchiveSuffix = ".kubus", kManifestSuffix = ".volumes.json",
                           kFolderSuffix = ".volumes";

bool is_plain_character(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '.' || c == '_' || c == '-';
}

// Whether the file's name is that of `saved`'s cluster, a time and the suffix.
bool is_of_cluster(const std::string& file, const std::string& saved, std::string_view suffix) {
  const std::string cluster = saved.substr(0, saved.rfind('-') + 1);
  const std::string pattern = "????????T??????Z" + std::string(suffix);
  return file.starts_with(cluster) &&
         ::fnmatch(pattern.c_str(), file.c_str() + cluster.size(), 0) == 0;
}

}  // namespace

Status check_destination(const std::string& destination) {
  size_t end = destination.find_first_of(":,/");
  bool remote = end != std::string::npos && destination[end] == ':' &&
                std::isalnum(static_cast<unsigned char>(destination[0])) != 0 &&
                destination.compare(end, 3, "://") != 0;
  if (remote || destination.starts_with('/')) return {};
  return Error(Code::kBadRequest,
               "--to takes an absolute path, or REMOTE:PATH with a remote of `rclone config`");
}

std::string path_at(const std::string& destination, const std::string& name) {
  // "remote:" is a user's home on some servers, and "remote:/" their root.
  bool home = !destination.starts_with('/') && destination.find(':') + 1 == destination.size();
  return destination + (home || destination.ends_with('/') ? "" : "/") + name;
}

std::pair<std::string, std::string> split_path(const std::string& path) {
  size_t slash = path.rfind('/');
  size_t name = (slash != std::string::npos ? slash : path.find(':')) + 1;
  return {path.substr(0, name), path.substr(name)};
}

std::string backup_name(std::string_view cluster, int64_t unix_seconds) {
  std::string time = codec::format_time(unix_seconds);
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
  return std::string(cluster) + "-" + time + ".kubus";
}

std::optional<int64_t> time_of_backup(const std::string& name) {
  std::tm time{};
  if (::strptime(name.c_str() + (name.rfind('-') + 1), "%Y%m%dT%H%M%SZ", &time) == nullptr)
    return std::nullopt;
  return ::timegm(&time);
}

bool is_archive_name(std::string_view file) {
  return file.ends_with(kArchiveSuffix);
}

bool is_backup_of_cluster(const std::string& file, const std::string& saved) {
  return is_of_cluster(file, saved, kArchiveSuffix) || is_of_cluster(file, saved, kManifestSuffix);
}

std::vector<std::string> outdated_backups(std::vector<std::string> files, const std::string& saved,
                                          int64_t keep) {
  const std::string complete(kArchiveSuffix);
  std::sort(files.rbegin(), files.rend());
  std::vector<std::string> out;
  int64_t found = 1;
  for (const std::string& file : files) {
    if (file >= saved) continue;
    auto is = [&](const std::string& suffix) { return is_of_cluster(file, saved, suffix); };
    if (is(complete + kIncomplete) || (is(complete) && keep > 0 && ++found > keep))
      out.push_back(file);
  }
  return out;
}

std::string repositories_folder(std::string cluster) {
  std::ranges::replace_if(cluster, std::not_fn(is_plain_character), '_');
  return cluster.append(kFolderSuffix);
}

bool is_repository_path(std::string_view path) {
  std::string_view folder = take_until(&path, '/');
  return folder.ends_with(kFolderSuffix) && std::ranges::all_of(folder, is_plain_character) &&
         !path.empty() && !path.starts_with('.') && std::ranges::all_of(path, is_plain_character);
}

std::string manifest_name(std::string_view archive) {
  if (archive.ends_with(kArchiveSuffix)) archive.remove_suffix(kArchiveSuffix.size());
  return std::string(archive).append(kManifestSuffix);
}

std::string backup_of_file(std::string_view path) {
  std::string out(path.substr(0, path.find_last_not_of('/') + 1));
  const bool by_user = backups::is_user_backup(split_path(out).second);
  if (out.ends_with(kManifestSuffix))
    return out.erase(out.size() - kManifestSuffix.size()).append(by_user ? "" : kArchiveSuffix);
  if (by_user && out.ends_with(kFolderSuffix)) return out.erase(out.size() - kFolderSuffix.size());
  return std::string(path);
}

std::string users_folder(std::string_view ns, std::string_view uid) {
  return std::string("users/").append(ns).append("_").append(uid);
}

BackupFiles sort_backup_files(const std::vector<std::string>& files, const std::string& saved) {
  std::set<std::string> manifests;
  for (const std::string& file : files) {
    if (is_of_cluster(file, saved, kManifestSuffix)) manifests.insert(file);
  }
  BackupFiles out;
  for (const std::string& file : files) {
    bool has_manifest = file.ends_with(kArchiveSuffix) && manifests.erase(manifest_name(file)) > 0;
    (has_manifest ? out.with_volumes : out.others).push_back(file);
  }
  out.stray_manifests.assign(manifests.begin(), manifests.lower_bound(manifest_name(saved)));
  return out;
}

}  // namespace kubus::machine
