#include "agents/kubelet/volumes/container_files.h"

#include <sys/stat.h>

#include <boost/json/parse.hpp>
#include <filesystem>

#include "agents/kubelet/pods/units.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

Result<std::string> ask_containerd(const std::string& socket, std::vector<std::string> words) {
  const std::string subject = words.back();
  words.insert(words.begin(),
               {"ctr", "--address", socket, "--namespace", "k8s.io", "--timeout", "1m"});
  auto ended = run_program(words, Capture::kStdout);
  if (ended && ended->succeeded()) return std::move(ended->output);
  return Error(Code::kUnavailable, "ctr can't read " + subject + " from containerd");
}

Result<json::value> document_of_containerd(const std::string& socket,
                                           std::vector<std::string> words) {
  auto text = ask_containerd(socket, std::move(words));
  if (!text) return text.error();
  json::error_code code;
  json::value out = json::parse(*text, code);
  if (code) return Error(Code::kInternal, "ctr printed no JSON: " + code.message());
  return out;
}

// Leaves `from` empty, which also marks the move as done.
Status replace_directory(const std::string& from, const std::string& to) {
  std::error_code code;
  if (!fs::exists(from, code) || fs::is_empty(from, code)) return {};
  fs::remove_all(to, code);
  if (!code) fs::rename(from, to, code);
  std::error_code ignored;
  fs::create_directory(code ? to : from, ignored);
  if (code) return Error(Code::kInternal, "can't move " + from + ": " + code.message());
  return {};
}

bool is_on_same_device(const std::string& one, const std::string& other) {
  struct stat a {};
  struct stat b {};
  return ::stat(one.c_str(), &a) == 0 && ::stat(other.c_str(), &b) == 0 && a.st_dev == b.st_dev;
}

}  // namespace

Result<ContainerFiles> ContainerFiles::find(const std::string& socket, const std::string& id) {
  auto info = document_of_containerd(socket, {"containers", "info", id});
  if (!info) return info.error();
  ContainerFiles out;
  out.socket_ = socket;
  out.id_ = id;
  out.snapshotter_ = text_in(*info, "Snapshotter");
  for (const json::value& mount : array_in(value_in(*info, "Spec"), "mounts")) {
    // Images also declare "data" and "/data/".
    fs::path path = (fs::path("/") / text_in(mount, "destination") / "").lexically_normal();
    out.mounts_[path.parent_path()] = text_in(mount, "source");
  }
  return out;
}

std::map<std::string, std::string> ContainerFiles::image_volumes() const {
  std::map<std::string, std::string> out;
  for (const auto& [path, directory] : mounts_) {
    if (directory.find("/containers/" + id_ + "/volumes/") != std::string::npos)
      out[path] = directory;
  }
  return out;
}

std::map<std::string, std::string> ContainerFiles::transient_volumes(
    const std::string& volumes_dir) const {
  std::map<std::string, std::string> out = image_volumes();
  for (const auto& [path, directory] : mounts_) {
    // The emptyDirs of early releases lie elsewhere, and have only a view at this place.
    fs::path empty_dir = volumes_dir / ("kubernetes.io~empty-dir" / fs::path(directory).filename());
    std::error_code code;
    if (fs::equivalent(directory, empty_dir, code) && is_on_same_device(directory, volumes_dir))
      out[path] = directory;
  }
  return out;
}

Result<ContainerFiles::Layers> ContainerFiles::layers() const {
  auto command =
      ask_containerd(socket_, {"snapshots", "--snapshotter", snapshotter_, "mounts", "/mnt", id_});
  if (!command) return command.error();
  Layers out;
  for (std::string_view rest = *command; !rest.empty();) {
    std::string_view value = take_until(&rest, ',');
    std::string_view option = take_until(&value, '=');
    if (option == "upperdir") out.writable = value;
    if (option == "lowerdir") out.of_image = value;
  }
  if (!out.writable.empty()) return out;
  return Error(Code::kInvalid, "the snapshotter " + snapshotter_ + " has no writable layer");
}

Status ContainerFiles::move_to(const ContainerFiles& next, Present present) const {
  auto move = [present](const std::string& from, const std::string& to) {
    std::error_code code;
    return present == Present::kStays && !fs::is_empty(to, code) ? Status()
                                                                 : replace_directory(from, to);
  };
  auto theirs = next.image_volumes();
  for (const auto& [path, directory] : image_volumes()) {
    if (!theirs.contains(path)) continue;
    if (Status s = move(directory, theirs[path]); !s) return s;
  }
  auto from = layers();
  if (!from) return from.error();
  auto to = next.layers();
  if (!to) return to.error();
  if (from->of_image != to->of_image) return Error(Code::kConflict, "its image has changed");
  return move(from->writable, to->writable);
}

Status ContainerFiles::save_layer(const std::string& directory) const {
  auto own = layers();
  if (!own) return own.error();
  if (Status s = make_directories(directory, 0700); !s) return s;
  return replace_directory(own->writable,
                           fs::path(directory) / (agents::sha256(own->of_image) + id_));
}

Status ContainerFiles::take_layer(const std::string& directory) const {
  auto own = layers();
  if (!own) return own.error();
  std::error_code code;
  for (const auto& saved : fs::directory_iterator(directory, code)) {
    if (!saved.path().filename().string().starts_with(agents::sha256(own->of_image))) continue;
    if (std::rename(saved.path().c_str(), own->writable.c_str()) != 0)
      return errno_error("can't move " + saved.path().string());
    break;
  }
  fs::remove(directory, code);  // if it is empty
  return {};
}

void drop_saved_layers(const std::string& parent) {
  const auto oldest = fs::file_time_type::clock::now() - std::chrono::minutes(10);
  std::error_code code;
  for (const auto& directory : fs::directory_iterator(parent, code)) {
    if (directory.last_write_time(code) < oldest) fs::remove_all(directory, code);
  }
}

// A copy from the image keeps its old modification time, and is made before the container starts.
// The change time also finds files that were unpacked with old times.
bool has_written_files(const std::string& directory, int64_t pod_start, int64_t container_start) {
  auto nanoseconds = [](const timespec& time) { return time.tv_sec * kSecond + time.tv_nsec; };
  std::error_code code;
  for (fs::recursive_directory_iterator at(directory, code), end; !code && at != end;
       at.increment(code)) {
    struct stat info {};
    if (::lstat(at->path().c_str(), &info) != 0) return true;
    if (!S_ISREG(info.st_mode)) continue;
    if (info.st_mtim.tv_sec >= pod_start / kSecond || nanoseconds(info.st_ctim) > container_start)
      return true;
  }
  return static_cast<bool>(code);
}

Result<json::object> declared_by_image(const std::string& socket, const std::string& id) {
  auto document = document_of_containerd(socket, {"content", "get", id});
  if (!document) return document.error();
  json::object out;
  for (const char* field : containers::kDescribedFields) {
    const json::value& value = value_in(value_in(*document, "config"), field);
    if (!value.is_null()) out[field] = value;
  }
  return out;
}

}  // namespace kubus::kubelet
