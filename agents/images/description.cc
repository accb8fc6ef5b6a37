#include "agents/images/description.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "services/common/host/image/content.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/registry/protocol.h"

namespace kubus::images {
namespace {

size_t count_json_keys(std::string_view json) {
  size_t count = 0;
  bool quoted = false;
  for (size_t i = 0; i < json.size(); i += json[i] == '\\' ? 2 : 1) {
    if (json[i] == '"') quoted = !quoted;
    if (json[i] == ':' && !quoted) ++count;
  }
  return count;
}

// containerd ignores the case of keys, and takes a long s for an s. It must not find a field that
// wasn't checked.
Status check_spelling(const boost::json::value& object,
                      std::initializer_list<std::string_view> names) {
  constexpr std::string_view kLongS = "\u017f";
  if (!object.is_object()) return {};
  for (const auto& member : object.get_object()) {
    std::string_view spelled = member.key();
    std::string folded;
    for (std::string_view rest = spelled; !rest.empty();) {
      bool is_long = rest.starts_with(kLongS);
      folded += is_long ? 's' : static_cast<char>(std::tolower(static_cast<uint8_t>(rest[0])));
      rest.remove_prefix(is_long ? kLongS.size() : 1);
    }
    if (folded != spelled && std::ranges::count(names, folded) > 0)
      return invalid_manifest("the key " + folded + " must be in lower case ASCII");
  }
  return {};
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
    if (Status s = check_spelling(descriptor, {"digest"}); !s) return s;
    std::string digest = string_in(descriptor, "digest");
    auto bytes = add_blob(digest);
    if (!bytes) return bytes.error();
    if (*bytes == number_in(descriptor, "size", -1)) return {};
    return invalid_manifest(fmt::format("the size of {} must be {}", digest, *bytes));
  }

  // Returns null if the blob doesn't start like a JSON object, as an artifact's configuration may.
  Result<boost::json::value> read(const std::string& digest, int64_t bytes) {
    if (bytes > std::min<int64_t>(kMaxManifestBytes, unread_budget))
      return invalid_manifest(
          "manifests and configurations can have 4 MiB each, and 32 MiB in all");
    unread_budget -= bytes;
    auto text = read_file(blob_file(dir, digest));
    if (!text) return text.error();
    size_t start = text->find_first_not_of(" \t\r\n");
    if (start == std::string::npos || (*text)[start] != '{') return boost::json::value();
    boost::system::error_code malformed;
    boost::json::value out = boost::json::parse(*text, malformed);
    // containerd merges the values of a repeated key, while this parser keeps the last.
    if (malformed || count_json_keys(*text) != count_json_keys(boost::json::serialize(out)))
      return invalid_manifest(digest + " must be valid JSON without repeated keys");
    return out;
  }

  // Media types don't count, since the sender chooses them. An artifact has no diff_ids.
  Status add_layers(const boost::json::value& config, const boost::json::array& descriptors) {
    const boost::json::value& rootfs = value_in(config, "rootfs");
    if (Status s = check_spelling(config, {"rootfs"}); !s) return s;
    if (Status s = check_spelling(rootfs, {"diff_ids"}); !s) return s;
    const boost::json::array& ids = array_in(rootfs, "diff_ids");
    for (size_t i = 0; i < ids.size(); ++i) {
      std::string id = ids[i].is_string() ? std::string(ids[i].get_string()) : "";
      if (ids.size() != descriptors.size() || !pushed::is_digest(id))
        return invalid_manifest("rootfs.diff_ids must have one digest for each layer");
      std::string digest = string_in(descriptors[i], "digest");
      layers.insert({blob_file(dir, digest), digest, id, number_in(descriptors[i], "size")});
    }
    return {};
  }

  Status add_configuration(const boost::json::value& descriptor, const boost::json::array& parts) {
    if (Status s = add_descriptor(descriptor); !s) return s;
    auto config = read(string_in(descriptor, "digest"), number_in(descriptor, "size"));
    if (!config) return config.error();
    std::string platform = string_in(*config, "os") + "/" + string_in(*config, "architecture");
    // BuildKit's attestations have the platform unknown/unknown.
    if (pushed::is_repository(platform) && !platform.starts_with("unknown"))
      platforms.insert(platform);
    return add_layers(*config, parts);
  }

  // Appends the manifests of an index to `pending`.
  Status add_manifest(const std::string& digest, std::vector<std::string>* pending) {
    auto bytes = add_blob(digest);
    if (!bytes) return bytes.error();
    auto parsed = read(digest, *bytes);
    if (!parsed) return parsed.error();
    const boost::json::value& manifest = *parsed;
    if (Status s = check_spelling(manifest, {"config", "layers", "manifests"}); !s) return s;
    if (number_in(manifest, "schemaVersion") != 2)
      return invalid_manifest("it must be JSON with schemaVersion 2");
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
      return add_configuration(config, array_in(manifest, "layers"));
    if (value_in(manifest, "manifests").is_array()) return {};
    return invalid_manifest("it needs config or manifests");
  }

  const std::string& dir;
  std::set<std::string> blobs = {}, manifests = {}, platforms = {};
  std::set<Layer> layers = {};
  int64_t size = 0, unread_budget = 8 * kMaxManifestBytes;
};

}  // namespace

Error invalid_manifest(const std::string& why) {
  return refusal(Code::kBadRequest, "MANIFEST_INVALID", "the manifest is invalid: " + why);
}

Result<pushed::Image> describe(const std::string& dir, const std::string& digest,
                               std::set<Layer>* layers) {
  ManifestWalk walk{dir};
  for (std::vector<std::string> pending{digest}; !pending.empty();) {
    std::string next = std::move(pending.back());
    pending.pop_back();
    if (Status s = walk.add_manifest(next, &pending); !s) return s.error();
  }
  if (layers) *layers = std::move(walk.layers);
  return pushed::Image{.digest = digest,
                       .blobs = {walk.blobs.begin(), walk.blobs.end()},
                       .platforms = {walk.platforms.begin(), walk.platforms.end()},
                       .size = walk.size};
}

}  // namespace kubus::images
