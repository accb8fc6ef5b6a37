// Runs docker, podman or buildah for one image.
#pragma once

#include <set>
#include <string>

#include "cli/compose/translate.h"
#include "cli/images/registry_client.h"
#include "cli/images/workspace.h"

namespace kubus::cli::compose {

// Returns the first of the three programs that works; "": none does.
std::string find_builder();

// In all functions, kBadRequest means that the program has failed, and its output was printed.
class Builder {
 public:
  Builder(std::string program, Workspace& workspace)
      : program_(std::move(program)), workspace_(workspace) {}

  // Builds with the program's cache of layers, so unchanged sources give the same id.
  Status build(const Build& build, const std::string& architecture);

  // The rest is about the image of build().
  const std::string& id() const { return id_; }  // 64 hexadecimal digits
  // kBadRequest with the remedy: the image has another architecture.
  Status check_architecture(const std::string& architecture) const;
  // Returns the path of an archive in the workspace.
  Result<std::string> save_with_name() { return save(name_); }
  // `present`: the blobs that the namespace has.
  Result<SentLayers> push(RegistryClient& registry, const pushed::Reference& to,
                          const std::set<std::string>& present);

 private:
  // `image`: the id, or the name, which another build can take.
  Result<std::string> save(const std::string& image);
  Status push_directly(const http::WebSocketTarget& target, const pushed::Reference& to);

  std::string program_;
  Workspace& workspace_;
  std::string name_, id_;
};

}  // namespace kubus::cli::compose
