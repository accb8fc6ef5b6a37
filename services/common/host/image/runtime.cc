#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "services/common/host/image/containerd_errors.h"
#include "services/common/host/image/extract.h"
#include "services/common/host/image/image.h"
#include "services/common/host/image/output.h"
#include "services/common/host/os/file_system.h"
#include "services/common/host/os/programs.h"

namespace kubus::agents {
namespace {

// Runs `ctr images …` in the namespace that CRI uses, as the arguments of `runner` if there is one.
// Returns its output.
Result<std::string> ctr_images(const std::string& socket, std::vector<std::string> words,
                               const std::vector<std::string>& runner = {}) {
  if (::access(socket.c_str(), W_OK) != 0)
    return Error(Code::kUnavailable, "no containerd is listening at " + socket);
  words.insert(words.begin(), {"ctr", "--address", socket, "--namespace", "k8s.io", "images"});
  words.insert(words.begin(), runner.begin(), runner.end());
  auto ended = run_program(words);
  if (!ended) return ended.error();
  if (!ended->succeeded()) return Error(Code::kBadRequest, ended->output);
  return std::move(ended->output);
}

// Returns the program that copies the archive's uncompressed bytes to its output.
const char* reader_of(const std::string& archive) {
  std::string start(3, '\0');
  std::ifstream(archive).read(start.data(), std::ssize(start));
  if (start.starts_with("\x1f\x8b")) return "zcat";
  if (start == "\x28\xb5\x2f") return "zstdcat";
  if (start == "\xfd\x37\x7a") return "xzcat";
  return start == "BZh" ? "bzcat" : "cat";
}

Result<std::string> ctr_import(const std::string& socket, const std::string& archive) {
  // A pipe can be read only once.
  bool repeatable = std::filesystem::is_regular_file(archive);
  std::vector<std::string> runner{"sh", "-c", R"("$0" <"$1" | { shift; "$@"; })",
                                  repeatable ? reader_of(archive) : "cat", archive};
  std::vector<std::string> words{"import", "--all-platforms", "-"};
  // containerd 2 names the imported images only with this option, which 1.6 lacks.
  auto help = ctr_images(socket, {"import", "--help"});
  if (help && help->find("--local") != std::string::npos) words.insert(words.end() - 1, "--local");
  auto output = ctr_images(socket, words, runner);
  if (output || !repeatable ||
      !containerd_error::matches(output.error().message, containerd_error::kImageMissing))
    return output;
  // `docker save` lists all platforms of a pulled image, but includes only one.
  std::erase(words, "--all-platforms");
  return ctr_images(socket, words, runner);
}

}  // namespace

Result<std::vector<NamedImage>> import_image(const std::string& socket,
                                             const std::string& archive_path) {
  if (::access(archive_path.c_str(), R_OK) != 0)
    return Error(Code::kBadRequest, "can't read " + archive_path + ": " + std::strerror(errno));
  auto output = ctr_import(socket, archive_path);
  if (output) return read_imported(*output);
  if (output.error().code != Code::kBadRequest) return output.error();
  return Error(Code::kBadRequest, archive_path + ": " + read_refusal(output.error().message));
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
    if (mounted ||
        !containerd_error::matches(mounted.error().message, containerd_error::kImageMissing))
      break;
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
    // After a power cut, the name would otherwise stand for empty files.
    Status synced = sync_file_system(fs::path(part).parent_path());
    if (copied && copied->succeeded() && synced && ::rename(part.c_str(), dir.c_str()) == 0)
      return {};
    fs::remove_all(part, code);
    if (!synced) return synced;
    if (!copied) return copied.error();
    return Error(Code::kInternal, "can't copy the image's files to " + dir + ": " + copied->output);
  });
}

}  // namespace kubus::agents
