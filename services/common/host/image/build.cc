#include <sys/stat.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <cstdio>
#include <map>
#include <optional>

#include "schemas/lib/base/architecture.h"
#include "services/common/host/image/image.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/image/tar.h"
#include "services/common/host/os/files.h"

namespace kubus::agents {
namespace {

namespace json = boost::json;

constexpr const char* kManifestType = "application/vnd.oci.image.manifest.v1+json";
constexpr const char* kConfigType = "application/vnd.oci.image.config.v1+json";
constexpr const char* kLayerType = "application/vnd.oci.image.layer.v1.tar";

std::optional<std::string> content_of(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0 || !S_ISREG(info.st_mode)) return std::nullopt;
  auto out = read_file(path);
  return out ? std::optional(*std::move(out)) : std::nullopt;
}

int mode_of(const std::string& path) {
  struct stat info {};
  bool runs = ::stat(path.c_str(), &info) == 0 && (info.st_mode & S_IXUSR) != 0;
  return runs ? 0755 : 0644;
}

Error bad(const std::string& why) {
  return Error(Code::kBadRequest, "image: " + why);
}

// All entries by path, sorted: a directory precedes its content.
Result<std::map<std::string, ImageFile>> entries_of(const ImageRecipe& recipe) {
  std::map<std::string, ImageFile> out;
  for (const ImageFile& f : recipe.files) {
    if (f.path.size() < 2 || f.path[0] != '/' || f.path.find("/../") != std::string::npos)
      return bad("\"" + f.path + "\" isn't an absolute path");
    std::string name = f.path.substr(1);
    while (!name.empty() && name.back() == '/') name.pop_back();
    if (!out.emplace(name, f).second) return bad(f.path + " occurs twice");
  }
  for (const ImageFile& f : recipe.files) {
    for (size_t at = f.path.find('/', 1); at != std::string::npos; at = f.path.find('/', at + 1))
      out.emplace(f.path.substr(1, at - 1), ImageFile{});
  }
  return out;
}

Result<std::string> layer_of(const ImageRecipe& recipe) {
  auto entries = entries_of(recipe);
  if (!entries) return entries.error();
  TarWriter tar;
  for (const auto& [name, f] : *entries) {
    bool fits = false;
    if (!f.host_path.empty()) {
      auto content = content_of(f.host_path);
      if (!content) return Error(Code::kNotFound, f.host_path + " isn't a readable file");
      fits = tar.file(name, *content, mode_of(f.host_path));
    } else {
      fits = f.link.empty() ? tar.directory(name) : tar.link(name, f.link);
    }
    if (!fits) return bad("the path /" + name + " is too long");
  }
  return tar.finish();
}

json::array texts(const std::vector<std::string>& from) {
  return json::array(from.begin(), from.end());
}

// The given archives and the layer of single files above them.
Result<std::vector<std::string>> layers_of(const ImageRecipe& recipe) {
  std::vector<std::string> out;
  for (const std::string& path : recipe.layers) {
    auto content = content_of(path);
    if (!content) return Error(Code::kNotFound, path + " isn't a readable file");
    out.push_back(*std::move(content));
  }
  auto own = layer_of(recipe);
  if (!own) return own.error();
  out.push_back(*std::move(own));
  return out;
}

std::string architecture_of(const ImageRecipe& recipe) {
  return recipe.architecture.empty() ? kArchitecture : recipe.architecture;
}

std::string config_of(const ImageRecipe& recipe, const std::vector<std::string>& layers) {
  json::object run{{"WorkingDir", recipe.working_dir}};
  if (!recipe.user.empty()) run["User"] = recipe.user;
  if (!recipe.entrypoint.empty()) run["Entrypoint"] = texts(recipe.entrypoint);
  if (!recipe.command.empty()) run["Cmd"] = texts(recipe.command);
  json::object volumes;
  for (const std::string& path : recipe.volumes) volumes[path] = json::object();
  if (!volumes.empty()) run["Volumes"] = std::move(volumes);
  std::vector<std::string> environment{"PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin"};
  environment.insert(environment.end(), recipe.environment.begin(), recipe.environment.end());
  run["Env"] = texts(environment);
  json::array digests;
  for (const std::string& layer : layers) digests.emplace_back("sha256:" + sha256(layer));
  return json::serialize(
      json::object{{"architecture", architecture_of(recipe)},
                   {"os", "linux"},
                   {"config", std::move(run)},
                   {"rootfs", {{"type", "layers"}, {"diff_ids", std::move(digests)}}}});
}

// The files of the archive by name.
class Blobs {
 public:
  json::object add(const char* type, std::string content) {
    std::string digest = sha256(content);
    json::object out{{"mediaType", type}, {"digest", "sha256:" + digest}, {"size", content.size()}};
    blobs_["blobs/sha256/" + digest] = std::move(content);
    return out;
  }
  void write(TarWriter* tar) const {
    tar->directory("blobs");
    tar->directory("blobs/sha256");
    for (const auto& [name, content] : blobs_) tar->file(name, content);
  }

 private:
  std::map<std::string, std::string> blobs_;
};

// `docker load` with its classic store reads this list instead of the index.
std::string docker_manifest(const std::string& name, const json::object& config,
                            const json::array& layers) {
  auto path_of = [](const json::object& blob) {
    std::string digest(blob.at("digest").as_string());
    return "blobs/" + digest.replace(digest.find(':'), 1, "/");
  };
  json::array paths;
  for (const json::value& layer : layers) paths.emplace_back(path_of(layer.as_object()));
  json::object image{{"Config", path_of(config)}, {"RepoTags", texts({name})}, {"Layers", paths}};
  return json::serialize(json::array(1, image));
}

}  // namespace

Result<std::string> build_image(const ImageRecipe& recipe) {
  if (recipe.name.empty()) return bad("the image needs a name");
  if (std::string wanted = architecture_of(recipe); wanted != "amd64" && wanted != "arm64")
    return bad("the architecture must be amd64 or arm64, not \"" + wanted + "\"");
  for (const std::string& path : recipe.volumes) {
    if (!path.starts_with('/')) return bad("\"" + path + "\" isn't an absolute path");
  }
  auto layers = layers_of(recipe);
  if (!layers) return layers.error();
  Blobs blobs;
  json::object config = blobs.add(kConfigType, config_of(recipe, *layers));
  json::array listed;
  for (std::string& layer : *layers) listed.push_back(blobs.add(kLayerType, std::move(layer)));
  std::string for_docker = docker_manifest(recipe.name, config, listed);
  json::object manifest{{"schemaVersion", 2},
                        {"mediaType", kManifestType},
                        {"config", std::move(config)},
                        {"layers", std::move(listed)}};
  json::object entry = blobs.add(kManifestType, json::serialize(manifest));
  size_t colon = recipe.name.rfind(':');
  entry["annotations"] = {{"io.containerd.image.name", recipe.name},
                          {"org.opencontainers.image.ref.name", recipe.name.substr(colon + 1)}};
  TarWriter tar;
  tar.file("oci-layout", R"({"imageLayoutVersion":"1.0.0"})");
  tar.file("index.json",
           json::serialize(json::object{{"schemaVersion", 2}, {"manifests", {std::move(entry)}}}));
  tar.file("manifest.json", for_docker);
  blobs.write(&tar);
  return tar.finish();
}

Status write_image(const ImageRecipe& recipe, const std::string& out_path) {
  auto bytes = build_image(recipe);
  if (!bytes) return bytes.error();
  return write_atomically(out_path, *bytes);
}

}  // namespace kubus::agents
