// The files in which a containerd keeps the parts of images: manifests, configurations, layers.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace kubus::agents {

class ContentStore {
 public:
  // `root`: containerd's directory for persistent data.
  explicit ContentStore(const std::string& root);

  // Returns the file with this digest; "" if there is none or the digest is malformed.
  std::string find(const std::string& digest) const;

  struct Contents {
    std::set<std::string> digests;  // with that of the manifest or index itself
    int64_t bytes = 0;
    bool complete = false;  // nothing is missing that this machine needs to run the image
  };
  // Returns what is there of the image whose manifest or index has this digest.
  Contents contents_of(const std::string& digest) const;

 private:
  std::string dir_;
};

bool is_manifest_type(std::string_view media_type);
// Returns the media type of a manifest or index. It is one of these, whatever the text states.
std::string manifest_type(const std::string& text);

}  // namespace kubus::agents
