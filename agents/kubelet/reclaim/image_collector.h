// Removes images that nothing uses. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/reclaim/image_ages.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

class ImageCollector {
 public:
  // `in_use`: returns the images of this node's Pods, also of those that are about to start.
  ImageCollector(bus::Ports ports, Runtime& runtime, std::function<ImageReferences()> in_use);

  // Notes which images exist and are in use now, to know later which was used last.
  void note(const std::vector<Image>& present);

  struct Freed {
    int64_t bytes = 0;
    Status trouble;  // why images couldn't be listed or removed
  };
  // Removes unused images until `bytes` are free. Also spares images of containers that others
  // started in this runtime.
  void free(int64_t bytes, bus::Duration min_age, std::function<void(const Freed&)> done);

 private:
  struct Job {
    int64_t wanted = 0;
    bus::Duration min_age{};
    std::function<void(const Freed&)> done;
    ImageReferences in_use;
    std::vector<Image> images;
    size_t next = 0;
    Freed freed;
  };
  void list_images(const std::shared_ptr<Job>& job);
  void remove_next(const std::shared_ptr<Job>& job);

  bus::Ports ports_;
  Runtime& runtime_;
  std::function<ImageReferences()> in_use_;
  ImageAges ages_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
