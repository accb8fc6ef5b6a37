// What a pushed manifest or index consists of. Blocks while it reads files.
#pragma once

#include <set>
#include <string>

#include "schemas/lib/base/result.h"
#include "services/common/kinds/images/pushed.h"

namespace kubus::images {

// Returns the file of a blob. The digest must be valid.
inline std::string blob_file(const std::string& dir, const std::string& digest) {
  return dir + "/" + digest.substr(digest.find(':') + 1);
}

// A layer, with the digest that a configuration states for its unpacked content.
struct Layer {
  std::string file, digest, diff_id;
  int64_t size = 0;
  auto operator<=>(const Layer&) const = default;
};

Error invalid_manifest(const std::string& why);

// Returns the digest, blobs, size and platforms of an image. Refuses a malformed manifest, and one
// that names a blob which isn't in `dir`: containerd would take that from another namespace's
// image. On success, `layers` gets what verify_image() must check.
Result<pushed::Image> describe(const std::string& dir, const std::string& digest,
                               std::set<Layer>* layers = nullptr);

}  // namespace kubus::images
