// Which credentials a registry has accepted for the images on this node. Loop thread only.
//
// A repository is guarded from before its first pull with a pull secret, so an image is never there
// without its protection, even after a crash. Images that it had until then stay open to all Pods.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "bus/ports/ports.h"

namespace kubus::kubelet {

// Whether only some Pods have these credentials.
inline bool is_from_pull_secret(const Credentials& credentials) {
  return !credentials.secret.empty() && !credentials.empty();
}

// In all functions, `name` is the image as a Pod names it.
class PullRecords {
 public:
  // `path`: the file that keeps the records; "" : none.
  PullRecords(bus::Clock& clock, std::string path);

  // Call before a pull with a pull secret, with all images of the node. Drops the records of
  // others.
  Status guard(const std::string& name, const std::vector<Image>& present);
  // Records a successful pull. One without a pull secret opens the image to all Pods.
  Status add(const std::string& name, const Image& image, const Credentials& with);
  // Whether a Pod with these credentials may use the image without a pull: one of them, or an
  // earlier version of its Secret, has pulled it.
  bool allows(const std::string& name, const Image& image,
              const std::vector<Credentials>& credentials) const;

 private:
  struct Repository {
    std::map<std::string, std::vector<std::string>> proofs;  // by image id, oldest first
    bus::Instant last_pull;
  };
  Status save();

  bus::Clock& clock_;
  std::string path_;
  std::string saved_;  // the content of the file
  std::map<std::string, Repository> repositories_;
};

}  // namespace kubus::kubelet
