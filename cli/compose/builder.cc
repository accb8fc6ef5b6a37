#include "cli/compose/builder.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "cli/images/compression.h"
#include "cli/images/image_archive.h"
#include "cli/images/importing.h"
#include "schemas/lib/base/architecture.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/image/name.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::cli::compose {
namespace {

// Whether podman and buildah can reach the gateway as the kubeconfig says. Without verification
// they would also try plain HTTP.
bool builders_can_reach(const http::WebSocketTarget& target) {
  return target.verifies && target.server_name.empty() &&
         target.host.find(':') == std::string::npos &&
         http::first_header(target.headers, "Impersonate-User").empty() &&
         remote::request_to(target, "GET", "/").message.target == "/";
}

}  // namespace

// A docker client without an engine is installed, but doesn't work.
std::string find_builder() {
  for (const char* program : {"docker", "podman", "buildah"}) {
    auto ended = run_program({program, "info"});
    if (ended && ended->succeeded()) return program;
  }
  return "";
}

Builder::~Builder() {
  if (program_ != "docker" || handle_.empty()) return;
  // The parents of an image are the cache of Docker's legacy builder.
  (void)run_program({program_, "rmi", "--no-prune", handle_});
}

Status Builder::build(const Build& build, const std::string& architecture) {
  constexpr size_t kIdDigits = 64, kHandleLetters = 16;
  auto workspace = Workspace::create(session_);
  if (!workspace) return workspace.error();
  const std::string& folder = (*workspace)->folder();
  // With the registry in the name, podman and buildah don't put "localhost/" before it.
  name_ = agents::full_name(build.image);
  std::vector<std::string> command{program_, "build", "--tag=" + name_,
                                   "--iidfile=" + folder + "/id"};
  if (program_ == "docker") {
    handle_ = "kubus.local/build:" + session_.host().ports().random.suffix(kHandleLetters);
    command.push_back("--tag=" + handle_);
  }
  if (program_ == "buildah") command.emplace_back("--layers");
  if (program_ != "docker" && build.keeps_healthcheck) command.emplace_back("--format=docker");
  // With a platform, podman and buildah ask the registry even for a base image that they have.
  bool is_foreign = architecture != kArchitecture;
  if (is_foreign || program_ == "docker") command.push_back("--platform=linux/" + architecture);
  if (!build.dockerfile_text.empty()) {
    if (Status s = write_file(folder + "/Dockerfile", build.dockerfile_text); !s) return s;
    command.push_back("--file=" + folder + "/Dockerfile");
  }
  command.insert(command.end(), build.arguments.begin(), build.arguments.end());
  std::map<std::string, std::string> variables = build.variables;
  // Docker's attestations contain the time, so each build would have another id.
  variables["BUILDX_NO_DEFAULT_ATTESTATIONS"] = "1";
  Status built = (*workspace)->run(command, variables);
  if (!built && is_foreign && built.error().code == Code::kBadRequest)
    built.error().message += fmt::format(
        "; a build for the nodes' {0} needs base images for {0}, and its RUN needs an emulator "
        "such as qemu-user-static or a machine with {0}",
        architecture);
  if (!built) return built;
  id_ = trimmed(read_or_empty(folder + "/id"));
  id_.erase(0, id_.find(':') + 1);
  if (handle_.empty()) handle_ = id_;
  if (is_hex(id_, kIdDigits)) return {};
  return Error(Code::kBadRequest, program_ + " build didn't report the id of an image");
}

Status Builder::check_architecture(const std::string& architecture) const {
  std::vector<std::string> command{program_, "image", "inspect", "--format={{.Architecture}}",
                                   handle_};
  if (program_ == "buildah")
    command = {program_, "inspect", "--type=image", "--format={{.OCIv1.Architecture}}", id_};
  auto ended = run_program(command, Capture::kStdout);
  if (!ended) return ended.error();
  if (!ended->succeeded()) return Error(Code::kBadRequest, program_ + " inspect failed");
  if (ended->output == architecture) return {};
  return Error(Code::kBadRequest,
               fmt::format("the image is for {0}, but the nodes need {1}; use a base image for "
                           "linux/{1}, and remove the layers for {0} from the cache of {2}",
                           ended->output, architecture, program_));
}

Result<std::string> Builder::save(Workspace& workspace, const std::string& image) {
  std::string archive = workspace.folder() + "/image.tar";
  std::vector<std::string> command{program_, "save", "--output=" + archive, image};
  if (program_ == "buildah")
    command = {program_, "push", id_, "docker-archive:" + archive + ":" + name_};
  if (Status s = workspace.run(command); !s) return s.error();
  return archive;
}

Status Builder::import_with_name() {
  auto workspace = Workspace::create(session_);
  if (!workspace) return workspace.error();
  if (Status s = (*workspace)->run({program_, "tag", handle_, name_}); !s) return s;
  auto archive = save(**workspace, name_);
  if (!archive) return archive.error();
  // Docker names a file after the id. podman may convert the configuration, and with it the id.
  auto files = program_ == "docker" ? output_of_program({"tar", "-tf", *archive}) : id_;
  if (files && files->find(id_) == std::string::npos)
    return Error(Code::kConflict, "another build has taken the name " + name_ + "; build again");
  return import_archive(session_, *archive);
}

// The credentials are in files, because other users can read a program's arguments.
Status Builder::push_directly(Workspace& workspace, const http::WebSocketTarget& target,
                              const pushed::Reference& to) {
  const std::string& folder = workspace.folder();
  std::string server = target.host + ":" + target.port;
  std::string bearer = http::first_header(target.headers, "Authorization");
  boost::json::object logins;
  boost::json::object& servers = make_object(logins, "auths");
  if (!bearer.empty())
    make_object(servers, server)["auth"] =
        codec::base64(as_bytes("kubus:" + bearer.substr(bearer.find(' ') + 1)));
  for (const auto& [name, content] : {std::pair{"/auth.json", boost::json::serialize(logins)},
                                      {"/ca.crt", target.authority_pem},
                                      {"/client.cert", target.certificate_pem},
                                      {"/client.key", target.key_pem}}) {
    if (content.empty()) continue;
    if (Status s = write_in_place(folder + name, content, {.mode = kSecretMode}); !s) return s;
  }
  // The session doesn't use a proxy either.
  return workspace.run(
      {program_, "push", "--quiet", "--cert-dir=" + folder, "--authfile=" + folder + "/auth.json",
       id_, fmt::format("docker://{}/{}/{}:{}", server, to.ns, to.repository, to.tag)},
      {{"NO_PROXY", "*"}});
}

Result<SentLayers> Builder::push(RegistryClient& registry, const pushed::Reference& to,
                                 const std::vector<pushed::Image>& present) {
  auto workspace = Workspace::create(session_);
  if (!workspace) return workspace.error();
  // podman and buildah record which layers a registry has, and don't read them again. Docker's
  // engine would need the cluster's authority in its own configuration.
  if (program_ == "docker" || !builders_can_reach(registry.target())) {
    auto archive = save(**workspace, handle_);
    if (!archive) return archive.error();
    auto images = unpack_images(**workspace, *archive);
    if (!images) return images.error();
    Result<ImageFiles> files = images->front().files;
    // With the containerd store, a newer buildx reports the manifest's digest as the id. That
    // manifest must stay: a tag counts as a build's only if it names one of the image's blobs.
    if (agents::sha256(files->manifest) != id_)
      files = compress_layers(*files, **workspace, registry, to, present);
    if (!files) return files.error();
    return registry.push(*files, to);
  }
  if (Status s = push_directly(**workspace, registry.target(), to); !s) return s.error();
  auto layers = registry.layers_of(to);
  if (!layers) return layers.error();
  SentLayers out;
  for (const auto& layer : *layers) {
    auto had_it = [&](const pushed::Image& one) { return one.has_blob(text_in(layer, "digest")); };
    out.count(layer, std::ranges::none_of(present, had_it));
  }
  return out;
}

}  // namespace kubus::cli::compose
