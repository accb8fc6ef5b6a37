// The images in this node's containerd, as a port.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "services/common/host/image/content.h"
#include "services/common/host/image/image.h"

namespace kubus::images {

class LocalImages {
 public:
  virtual ~LocalImages() = default;
  virtual agents::ContentStore::Contents contents_of(const std::string& digest) const = 0;
  // These two never call back before they have returned.
  virtual void list(std::function<void(Result<std::vector<agents::NamedImage>>)> done) = 0;
  virtual void remove(const std::string& name, std::function<void(Status)> done) = 0;
};

}  // namespace kubus::images
