#include "cli/compose/building.h"

#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "cli/objects/importing.h"
#include "schemas/images/v1/images_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/image/name.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::cli::compose {
namespace {

// A docker client without an engine is installed, but doesn't work.
std::string find_builder() {
  for (const char* program : {"docker", "podman", "buildah"}) {
    auto ended = run_program({program, "info"});
    if (ended && ended->succeeded()) return program;
  }
  return "";
}

Status run_builder(const std::vector<std::string>& command, const Build& build) {
  auto ended = run_program(command);
  if (!ended) return ended.error();
  if (ended->succeeded()) return {};
  std::fputs(ended->output.c_str(), stderr);
  return Error(Code::kBadRequest, build.place + ": " + command[0] + " " + command[1] + " failed");
}

Status build_in(const std::string& folder, Session& session, const std::string& builder,
                const Build& build) {
  // With the registry in the name, podman and buildah don't put "localhost/" before it.
  std::string image = agents::full_name(build.image), archive = folder + "/image.tar";
  std::vector<std::string> command{builder, "build", "--tag=" + image};
  if (!build.dockerfile_text.empty()) {
    if (Status s = write_file(folder + "/Dockerfile", build.dockerfile_text); !s) return s;
    command.push_back("--file=" + folder + "/Dockerfile");
  }
  command.insert(command.end(), build.arguments.begin(), build.arguments.end());
  if (Status s = run_builder(command, build); !s) return s;
  command = {builder, "save", "--output=" + archive, image};
  if (builder == "buildah")
    command = {builder, "push", image, "docker-archive:" + archive + ":" + image};
  if (Status s = run_builder(command, build); !s) return s;
  return import_archive(session, archive);
}

Status build_image(Session& session, const std::string& builder, const Build& build) {
  std::printf("building %s with %s\n", build.image.c_str(), builder.c_str());
  std::fflush(stdout);
  // The archive may be too large for /tmp.
  std::string folder = session.layout().containerd() + "/build-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr) return Error(Code::kInternal, "can't create " + folder);
  Status built = build_in(folder, session, builder, build);
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
  return built;
}

}  // namespace

std::string imported_digest(Session& session, const std::string& image) {
  auto found = session.get(image_key(agents::full_name(image)));
  const auto* spec =
      found && !found->terminating() ? found->as<images::v1::Image>()->spec() : nullptr;
  return spec == nullptr ? "" : string_of(spec->digest());
}

Status build_images(Session& session, const std::vector<Build>& builds,
                    const BuildOptions& options) {
  std::string builder = options.builder;
  std::set<std::string> built;
  for (const Build& build : builds) {
    bool always = options.always || build.always;
    if (built.count(build.image) != 0) continue;
    if (!always && !imported_digest(session, build.image).empty()) continue;
    Status possible = session.is_remote()
                          ? Error(Code::kBadRequest, "images are built on a machine of the cluster")
                          : check_can_import(session.layout());
    if (possible && builder.empty()) builder = find_builder();
    if (possible && builder.empty())
      possible = Error(Code::kUnavailable,
                       "install docker, podman or buildah, or load it with `kubus image import`");
    if (possible) {
      if (Status s = build_image(session, builder, build); !s) return s;
      built.insert(build.image);
      continue;
    }
    std::string why =
        build.place + ": can't build " + build.image + ": " + possible.error().message;
    if (options.always || !build.may_be_pulled) return Error(Code::kUnavailable, why);
    std::fprintf(stderr, "%s\n", why.c_str());
  }
  return {};
}

}  // namespace kubus::cli::compose
