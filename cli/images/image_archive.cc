#include "cli/images/image_archive.h"

#include <boost/json.hpp>
#include <filesystem>
#include <fstream>

#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/printable.h"
#include "services/common/host/image/name.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/os/files.h"

namespace kubus::cli {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

// Returns "" unless the name leads to a regular file in `root`. Archives contain symbolic links.
std::string unpacked_file(const std::string& root, const std::string& name) {
  std::error_code code;
  std::string path = fs::canonical(root + "/" + name, code);
  return path.starts_with(root + "/") && fs::is_regular_file(path, code) ? path : "";
}

json::value unpacked_json(const std::string& root, const std::string& name) {
  return parse_image_document(read_image_document(unpacked_file(root, name)));
}

// Returns the end of a layer's media type.
std::string compression_of_layer(const std::string& path) {
  std::string start(4, '\0');
  std::ifstream(path, std::ios::binary).read(start.data(), std::ssize(start));
  if (start.starts_with("\x1f\x8b")) return "+gzip";
  return start == "\x28\xb5\x2f\xfd" ? "+zstd" : "";
}

// Creates the manifest for an entry of manifest.json.
Result<ImageFiles> saved_image(const std::string& root, const json::value& entry) {
  json::value config = unpacked_json(root, string_in(entry, "Config"));
  const json::array& plain_digests = array_in(value_in(config, "rootfs"), "diff_ids");
  json::array names = array_in(entry, "Layers"), blobs;
  names.push_back(value_in(entry, "Config"));
  std::map<std::string, std::string> paths;
  for (size_t i = 0; i < names.size(); ++i) {
    std::string path = unpacked_file(root, bare_text(names[i]));
    if (path.empty())
      return Error(Code::kBadRequest, "the image file lacks " + printable(bare_text(names[i])));
    bool is_layer = i + 1 < names.size();
    std::string compression = compression_of_layer(path), digest;
    // The cluster verifies what it receives, so a digest that the archive states isn't computed.
    if (is_layer && compression.empty() && i < plain_digests.size()) {
      digest = bare_text(plain_digests[i]);
    } else {
      auto hash = agents::sha256_of_file(path);
      if (!hash) return hash.error();
      digest = "sha256:" + *hash;
    }
    paths[digest] = path;
    std::string type = is_layer ? "layer.v1.tar" + compression : "config.v1+json";
    std::error_code ignored;
    blobs.push_back({{"mediaType", "application/vnd.oci.image." + type},
                     {"digest", digest},
                     {"size", fs::file_size(path, ignored)}});
  }
  json::object manifest{{"schemaVersion", 2},
                        {"mediaType", "application/vnd.oci.image.manifest.v1+json"},
                        {"config", blobs.back()}};
  blobs.pop_back();
  manifest["layers"] = std::move(blobs);
  return ImageFiles{json::serialize(manifest), [paths](const std::string& digest) {
                      return paths.contains(digest) ? paths.at(digest) : "";
                    }};
}

std::vector<ArchivedImage> images_of_layout(const std::string& root, const std::string& stem) {
  auto path_of = [root](const std::string& digest) {
    std::string name = "blobs/sha256/" + digest.substr(digest.find(':') + 1);
    return pushed::is_digest(digest) ? unpacked_file(root, name) : "";
  };
  std::vector<ArchivedImage> out;
  json::value index = unpacked_json(root, "index.json");
  for (const json::value& entry : array_in(index, "manifests")) {
    const json::object& annotations = object_in(entry, "annotations");
    std::string name = string_in(annotations, "io.containerd.image.name");
    if (name.empty()) name = string_in(annotations, "org.opencontainers.image.ref.name");
    if (pushed::is_tag(name)) name.insert(0, stem + ":");
    out.push_back({name.empty() ? stem : name,
                   {read_image_document(path_of(string_in(entry, "digest"))), path_of}});
  }
  return out;
}

}  // namespace

Result<std::vector<ArchivedImage>> unpack_images(Workspace& workspace, const std::string& file) {
  std::error_code code;
  std::string root = fs::canonical(workspace.folder(), code) / "unpacked";
  if (Status s = make_directories(root); !s) return s.error();
  // To tar, a relative name with a colon is on another host.
  Status unpacked = workspace.run({"tar", "-xof", fs::absolute(file, code), "-C", root});
  if (!unpacked) return unpacked.error();
  std::string stem = fs::path(file).filename();
  stem = stem.substr(0, stem.find('.'));
  std::vector<ArchivedImage> out = images_of_layout(root, stem);
  if (!out.empty()) return out;
  json::value saved = unpacked_json(root, "manifest.json");
  if (!saved.is_array() || saved.get_array().empty())
    return Error(Code::kBadRequest, "it is neither an OCI layout nor the output of `docker save`");
  for (const json::value& entry : saved.get_array()) {
    auto files = saved_image(root, entry);
    if (!files) return files.error();
    const json::array& names = array_in(entry, "RepoTags");
    if (names.empty()) out.push_back({stem, *files});
    for (const json::value& name : names) out.push_back({bare_text(name), *files});
  }
  return out;
}

Result<pushed::Reference> name_in_namespace(const std::string& name, const std::string& ns) {
  auto parts = agents::parse_image(name);
  if (!parts) return Error(Code::kBadRequest, parts.error().message);
  std::string repository = parts->repository;
  if (parts->registry == pushed::kHost || repository.starts_with("library/"))
    repository.erase(0, repository.find('/') + 1);
  return pushed::Reference{ns, repository, parts->tag.empty() ? "latest" : parts->tag,
                           parts->digest};
}

}  // namespace kubus::cli
