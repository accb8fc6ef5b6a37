#include "agents/images/description.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <filesystem>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "services/common/host/image/content.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/registry/protocol.h"

namespace kubus::images {
namespace {

Error invalid_manifest(const std::string& why) {
  return refusal(Code::kBadRequest, "MANIFEST_INVALID", "the manifest is invalid: " + why);
}

struct ManifestWalk {
  // Returns the blob's size.
  Result<int64_t> add_blob(const std::string& digest) {
    if (Status s = check_digest(digest); !s) return invalid_manifest(s.error().message);
    std::error_code missing;
    auto bytes = static_cast<int64_t>(std::filesystem::file_size(blob_file(dir, digest), missing));
    if (missing) {
      return refusal(Code::kBadRequest, "MANIFEST_BLOB_UNKNOWN",
                     digest + " wasn't uploaded to this namespace; push the entire image again");
    }
    if (blobs.insert(digest).second) size += bytes;
    if (blobs.size() <= pushed::kMaxBlobs) return bytes;
    return invalid_manifest(fmt::format("it has more than {} blobs", pushed::kMaxBlobs));
  }

  Status add_descriptor(const boost::json::value& descriptor) {
    std::string digest = string_in(descriptor, "digest");
    auto bytes = add_blob(digest);
    if (!bytes) return bytes.error();
    if (*bytes == number_in(descriptor, "size", -1)) return {};
    return invalid_manifest(fmt::format("the size of {} must be {}", digest, *bytes));
  }

  // Returns null if the blob is no JSON, or too large.
  boost::json::value read(const std::string& digest, int64_t bytes) {
    if (bytes > std::min<int64_t>(kMaxManifestBytes, unread_budget)) return nullptr;
    unread_budget -= bytes;
    boost::system::error_code ignored;
    return boost::json::parse(read_or_empty(blob_file(dir, digest)), ignored);
  }

  Status add_configuration(const boost::json::value& descriptor) {
    if (Status s = add_descriptor(descriptor); !s) return s;
    boost::json::value config =
        read(string_in(descriptor, "digest"), number_in(descriptor, "size"));
    std::string platform = string_in(config, "os") + "/" + string_in(config, "architecture");
    // BuildKit's attestations have the platform unknown/unknown.
    if (pushed::is_repository(platform) && !platform.starts_with("unknown"))
      platforms.insert(platform);
    return {};
  }

  // Appends the manifests of an index to `pending`.
  Status add_manifest(const std::string& digest, std::vector<std::string>* pending) {
    auto bytes = add_blob(digest);
    if (!bytes) return bytes.error();
    boost::json::value manifest = read(digest, *bytes);
    if (number_in(manifest, "schemaVersion") != 2)
      return invalid_manifest("it must be JSON of up to 4 MiB, with schemaVersion 2");
    if (auto type = text_in(manifest, "mediaType");
        !type.empty() && !agents::is_manifest_type(type))
      return invalid_manifest("mediaType must name a manifest or index of OCI or Docker");
    for (const boost::json::value& part : array_in(manifest, "manifests")) {
      if (Status s = add_descriptor(part); !s) return s;
      if (manifests.insert(string_in(part, "digest")).second)
        pending->push_back(string_in(part, "digest"));
    }
    for (const boost::json::value& layer : array_in(manifest, "layers")) {
      if (Status s = add_descriptor(layer); !s) return s;
    }
    if (const auto& config = value_in(manifest, "config"); !config.is_null())
      return add_configuration(config);
    if (value_in(manifest, "manifests").is_array()) return {};
    return invalid_manifest("it needs config or manifests");
  }

  const std::string& dir;
  std::set<std::string> blobs = {}, manifests = {}, platforms = {};
  int64_t size = 0, unread_budget = 8 * kMaxManifestBytes;
};

}  // namespace

Result<pushed::Image> describe(const std::string& dir, const std::string& digest) {
  ManifestWalk walk{dir};
  for (std::vector<std::string> pending{digest}; !pending.empty();) {
    std::string next = std::move(pending.back());
    pending.pop_back();
    if (Status s = walk.add_manifest(next, &pending); !s) return s.error();
  }
  return pushed::Image{.digest = digest,
                       .blobs = {walk.blobs.begin(), walk.blobs.end()},
                       .platforms = {walk.platforms.begin(), walk.platforms.end()},
                       .size = walk.size};
}

}  // namespace kubus::images
