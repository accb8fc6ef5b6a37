#include "services/common/host/image/content.h"

#include <boost/json.hpp>
#include <filesystem>
#include <string_view>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"

namespace kubus::agents {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

constexpr std::string_view kAlgorithm = "sha256:";
constexpr size_t kHexDigits = 64;
constexpr uintmax_t kMaxManifest = 4 << 20;

json::object parsed(const std::string& text) {
  boost::system::error_code code;
  json::value v = json::parse(text, code);
  return !code && v.is_object() ? std::move(v.as_object()) : json::object();
}

}  // namespace

ContentStore::ContentStore(const std::string& root)
    : dir_(root + "/io.containerd.content.v1.content/blobs/sha256/") {}

std::string ContentStore::find(const std::string& digest) const {
  if (!digest.starts_with(kAlgorithm)) return "";
  std::string hex = digest.substr(kAlgorithm.size());
  if (!is_hex(hex, kHexDigits)) return "";
  std::error_code code;
  return fs::is_regular_file(dir_ + hex, code) ? dir_ + hex : "";
}

ContentStore::Contents ContentStore::contents_of(const std::string& digest) const {
  Contents out;
  std::string path = find(digest);
  std::error_code code;
  uintmax_t size = path.empty() ? 0 : fs::file_size(path, code);
  if (path.empty() || code || size > kMaxManifest) return out;
  json::object manifest = parsed(read_or_empty(path));
  out.digests.insert(digest);
  out.bytes = static_cast<int64_t>(size);
  // Of an index, a machine has the images for its own platform only.
  for (const json::value& entry : array_in(manifest, "manifests")) {
    Contents part = contents_of(string_in(entry, "digest"));
    out.complete |= part.complete;
    out.bytes += part.bytes;
    out.digests.merge(part.digests);
  }
  const json::value* config = manifest.if_contains("config");
  if (!config) return out;
  json::array parts = array_in(manifest, "layers");
  parts.push_back(*config);
  out.complete = true;
  for (const json::value& entry : parts) {
    std::string part = string_in(entry, "digest"), file = find(part);
    out.complete &= !file.empty();
    if (file.empty() || !out.digests.insert(part).second) continue;
    size = fs::file_size(file, code);
    if (!code) out.bytes += static_cast<int64_t>(size);
  }
  return out;
}

bool is_manifest_type(std::string_view media_type) {
  return media_type == "application/vnd.oci.image.manifest.v1+json" ||
         media_type == "application/vnd.oci.image.index.v1+json" ||
         media_type == "application/vnd.docker.distribution.manifest.v2+json" ||
         media_type == "application/vnd.docker.distribution.manifest.list.v2+json";
}

std::string manifest_type(const std::string& text) {
  json::object manifest = parsed(text);
  std::string type = string_in(manifest, "mediaType");
  if (is_manifest_type(type)) return type;
  return manifest.if_contains("manifests") ? "application/vnd.oci.image.index.v1+json"
                                           : "application/vnd.oci.image.manifest.v1+json";
}

}  // namespace kubus::agents
