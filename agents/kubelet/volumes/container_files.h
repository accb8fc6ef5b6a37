// The files that containerd keeps for a container: its writable layer, and the volumes that its
// image declares. CRI can't name them, so ctr is asked. All functions block.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

class ContainerFiles {
 public:
  // Fails with another runtime than containerd.
  static Result<ContainerFiles> find(const std::string& socket, const std::string& id);

  // Return directories of the node by their paths in the container.
  std::map<std::string, std::string> image_volumes() const;
  // Includes the emptyDirs below `volumes_dir` that are on a disk.
  std::map<std::string, std::string> transient_volumes(const std::string& volumes_dir) const;

  enum class Present : uint8_t { kIsReplaced, kStays };  // a directory there that has files
  // Moves the image's volumes to a container that doesn't run, and the layer too if both have
  // the same image. Repeating it changes nothing.
  Status move_to(const ContainerFiles& next, Present present) const;
  // Moves the layer into a directory, where it waits for a container of the same image.
  Status save_layer(const std::string& directory) const;
  // Takes such a layer, if there is one, before the container's start.
  Status take_layer(const std::string& directory) const;

 private:
  struct Layers {
    std::string writable, of_image;
  };
  Result<Layers> layers() const;

  std::string socket_, id_, snapshotter_;
  std::map<std::string, std::string> mounts_;
};

// Deletes the layers that have waited for over ten minutes in the subdirectories.
void drop_saved_layers(const std::string& parent);

// Returns whether a volume has files that aren't copies from the image. Times are Unix nanoseconds.
bool has_written_files(const std::string& directory, int64_t pod_start, int64_t container_start);

// Returns the image's containers::kDescribedFields.
Result<boost::json::object> declared_by_image(const std::string& socket, const std::string& id);

}  // namespace kubus::kubelet
