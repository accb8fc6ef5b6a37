// Relative files and folders that a service only reads. They travel with the release in a Secret.
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>

#include "cli/compose/mounts.h"
#include "cli/compose/selecting.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"

namespace kubus::cli::compose {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

constexpr int64_t kMaxSentBytes = 1 << 20;  // of a Secret
constexpr size_t kMaxSentEntries = 500;

struct SentFile {
  std::string content;
  int mode = 0;
};
using SentFiles = std::map<std::string, SentFile>;  // by "/PATH" in the folder; "": a single file

bool lies_in(const std::string& path, const std::string& folder) {
  return (path + "/").starts_with(folder + "/");
}

Error obstacle(std::string why) {
  return {Code::kInvalid, std::move(why)};
}

Result<SentFiles> read_sent_files(const std::string& given) {
  const Error too_large = obstacle("it exceeds 1 MiB or 500 files");
  std::error_code code;
  const std::string root = fs::canonical(given, code);
  if (code) return obstacle("it doesn't exist");
  SentFiles out;
  int64_t bytes = 0;
  std::vector<std::string> paths{root};
  for (size_t i = 0; i < paths.size(); ++i) {
    const std::string path = paths[i];
    struct stat info {};
    if (!codec::valid_utf8(path.substr(root.size())))
      return obstacle("the name " + path + " isn't UTF-8");
    if (::stat(path.c_str(), &info) != 0) return errno_error(path);
    if (!lies_in(fs::canonical(path, code), root))
      return obstacle("the link " + path + " leads out of it");
    if (S_ISDIR(info.st_mode)) {
      for (fs::directory_iterator at(path, code), end; !code && at != end; at.increment(code)) {
        if (paths.size() > kMaxSentEntries) return too_large;
        paths.push_back(at->path());
      }
      if (code) return obstacle(path + ": " + code.message());
      continue;
    }
    if (!S_ISREG(info.st_mode)) return obstacle(path + " is no regular file");
    bytes += info.st_size + std::ssize(std::to_string(i));  // with its key
    if (bytes > kMaxSentBytes) return too_large;
    auto content = read_file(path);
    if (!content) return content.error();
    out[path.substr(root.size())] = {*std::move(content), static_cast<int>(info.st_mode & 0777)};
  }
  return out;
}

// Programs also keep data in files of JSON or YAML, and in folders below /etc. So both the names
// and the place must be those of settings.
bool is_configuration(const std::string& source, const std::string& target,
                      const SentFiles& files) {
  static const std::vector<std::string> kOfSettings{".conf", ".cnf",      ".cfg", ".config",
                                                    ".ini",  ".template", ".sh",  ".sql"};
  static const std::vector<std::string> kOfSettingsInEtc{".yml", ".yaml", ".toml", ".xml"};
  if (lies_in(target, "/docker-entrypoint-initdb.d") || lies_in(target, "/docker-entrypoint.d"))
    return true;
  const bool in_etc = lies_in(target, "/etc") || lies_in(target, "/usr/local/etc");
  return !files.empty() && std::ranges::all_of(files, [&](const auto& file) {
    const fs::path path = source + file.first;
    const std::string ending = path.extension();
    if (is_among(kOfSettings, ending)) return in_etc || file.first.empty();
    return in_etc && (is_among(kOfSettingsInEtc, ending) || path.filename() == "Caddyfile");
  });
}

// Returns a service that may write to the path; "": there is none.
std::string writer_of(const Project& project, const std::string& path) {
  for (const auto& [name, node] : project.services().members) {
    Report ignored;  // each service reports its own errors
    for (const auto& [entry, m] : read_mounts(node.find("volumes"), &ignored)) {
      const std::string source = project.path_of(m.source);
      if (m.type != "bind" || m.read_only || (!lies_in(source, path) && !lies_in(path, source)))
        continue;
      auto files = read_sent_files(source);
      if (!files || !is_configuration(source, m.target, *files)) return name;
    }
  }
  return "";
}

// The files belong to root in the container, whoever owns them here. So another user needs the
// owner's rights. The umask of a checkout must not make a new release.
int mode_in_container(const Service& s, int mode) {
  std::string_view user = s.node.text_of("user");
  if (user.empty() && s.image_config() != nullptr) user = text_in(*s.image_config(), "User");
  user = user.substr(0, user.find(':'));
  const bool is_private = (mode & S_IROTH) == 0 && (user.empty() || user == "root" || user == "0");
  const int open_mode = (mode & S_IXUSR) != 0 ? 0755 : 0644;
  return is_private ? open_mode & S_IRWXU : open_mode;
}

void mount_sent_files(Service& s, const Node& at, Mount m, const SentFiles& files) {
  const std::string name = fmt::format("{}{}-{}", kSentFilesPrefix, s.name, s.mounts.size());
  json::object secret = object_of(s, "v1", "Secret", name);
  json::object source{{"secretName", name}};
  for (const auto& [path, file] : files) {
    const std::string key = std::to_string(array_in(source, "items").size());
    make_object(secret, "data")[key] = codec::base64(as_bytes(file.content));
    make_array(source, "items")
        .push_back(
            {{"key", key}, {"path", "content" + path}, {"mode", mode_in_container(s, file.mode)}});
  }
  s.objects.emplace_back(std::move(secret));
  // With a subPath, the container sees plain files instead of the volume's links.
  m.subpath = "content";
  m.read_only = true;
  m.propagation.clear();
  mount(s, at, "", {{"secret", std::move(source)}}, m);
}

}  // namespace

bool should_send_files(const Service& s, const Mount& m) {
  const std::string target = normal_path(m.target);
  const json::value running = volumes_by_path(s.running(), s.name)[target].volume;
  if (line_at(running, "/secret/secretName").starts_with(kSentFilesPrefix)) return true;
  if (!s.project.facts.is_elsewhere || !value_in(running, "hostPath").is_null()) return false;
  const auto& former = s.project.facts.former_folders;
  auto folders = former.find(pod_service(s.project, s.name));
  return !s.running().empty() || folders == former.end() ||
         (!folders->second.empty() && !folders->second.contains(target));
}

Status send_files(Service& s, const Node& at, const Mount& m) {
  const std::string path = s.project.path_of(m.source);
  const std::string for_data = fmt::format(
      "For data, write `{}:{}` and list that name in `volumes`. For code, remove the line, use "
      "COPY in "
      "the Dockerfile, and give a volume to each subfolder with data",
      object_name(fs::path(path).filename().string()), m.target);
  auto files = read_sent_files(path);
  if (!files)
    return obstacle("It can't be sent, because " + files.error().message + ". " + for_data);
  if (!m.read_only && !is_configuration(path, m.target, *files))
    return obstacle(fmt::format("If the service only reads it, write `{}:{}:ro`. {}", m.source,
                                m.target, for_data));
  if (std::string writer = writer_of(s.project, path); !writer.empty())
    return obstacle("It can't be sent, because " + writer + " may write to it. " + for_data);
  if (!m.read_only)
    s.report.note(at, m.source + " travels with the release, so it is read-only; add :ro to agree");
  if (s.is_new())
    s.report.note(at, m.source + " is sent as a copy; an edit arrives with the next `up`");
  mount_sent_files(s, at, m, *files);
  return {};
}

}  // namespace kubus::cli::compose
