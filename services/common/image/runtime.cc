#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "services/common/image/extract.h"
#include "services/common/image/image.h"
#include "services/common/image/output.h"
#include "services/common/image/run_program.h"

namespace kubus::agents {
namespace {

// Runs `ctr images …` in the namespace that CRI uses. Returns its output.
Result<std::string> ctr_images(const std::string& socket, std::vector<std::string> words) {
  if (::access(socket.c_str(), W_OK) != 0)
    return Error(Code::kUnavailable, "no containerd is listening at " + socket);
  words.insert(words.begin(), {"ctr", "--address", socket, "--namespace", "k8s.io", "images"});
  auto ended = run_program(words);
  if (!ended) return ended.error();
  if (!ended->succeeded()) return Error(Code::kBadRequest, ended->output);
  return std::move(ended->output);
}

}  // namespace

Result<std::vector<NamedImage>> import_image(const std::string& socket,
                                             const std::string& archive_path) {
  if (::access(archive_path.c_str(), R_OK) != 0)
    return Error(Code::kBadRequest, "can't read " + archive_path + ": " + std::strerror(errno));
  auto output = ctr_images(socket, {"import", "--all-platforms", archive_path});
  if (output) return read_imported(*output);
  if (output.error().code != Code::kBadRequest) return output.error();
  return Error(Code::kBadRequest, archive_path + ": " + output.error().message);
}

Result<std::vector<NamedImage>> list_images(const std::string& socket) {
  auto output = ctr_images(socket, {"list"});
  if (!output) return output.error();
  return read_listed(*output);
}

Status remove_image(const std::string& socket, const std::string& name) {
  auto all = list_images(socket);
  if (!all) return all.error();
  std::vector<std::string> names = names_of(*all, name);
  if (names.empty()) return {};
  names.insert(names.begin(), "remove");
  auto output = ctr_images(socket, std::move(names));
  return output ? Status() : Status(output.error());
}

Status with_image_at(const std::string& socket, const ImageNames& image, const std::string& view,
                     const std::function<Status()>& use) {
  namespace fs = std::filesystem;
  std::error_code code;
  auto unmount = [&] {
    (void)ctr_images(socket, {"unmount", "--rm", view});
    fs::remove(view, code);
  };
  if (fs::exists(view, code)) unmount();  // of an interrupted attempt
  fs::create_directories(view, code);
  Result<std::string> mounted = Error(Code::kNotFound, "the image has no name");
  for (const std::string& name : image) {
    mounted = ctr_images(socket, {"mount", name, view});
    if (mounted || mounted.error().message.find("not found") == std::string::npos) break;
  }
  Status used = mounted ? use() : Status(mounted.error());
  unmount();
  return used;
}

Status extract_image(const std::string& socket, const ImageNames& image, const std::string& dir) {
  namespace fs = std::filesystem;
  std::error_code code;
  if (fs::exists(dir, code)) return {};
  std::string view = dir + ".image", part = dir + ".part";
  fs::remove_all(part, code);
  return with_image_at(socket, image, view, [&]() -> Status {
    auto copied = run_program({"cp", "-a", "--reflink=auto", "-T", view, part});
    if (copied && copied->succeeded() && ::rename(part.c_str(), dir.c_str()) == 0) return {};
    fs::remove_all(part, code);
    if (!copied) return copied.error();
    return Error(Code::kInternal, "can't copy the image's files to " + dir + ": " + copied->output);
  });
}

}  // namespace kubus::agents
