// Builds container images from files, without a registry or a daemon, and puts them into a
// containerd. The archive is an OCI image layout in a tar file; equal input gives equal bytes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::agents {

struct ImageFile {
  std::string path;       // in the image, absolute
  std::string host_path;  // what becomes its content; "" : a link or a directory
  std::string link;       // the target of a symbolic link; "" : a directory
};

struct ImageRecipe {
  std::string name;                 // "kubus.local/web:1"; with host and tag
  std::vector<std::string> layers;  // tar archives on this machine; the first is the lowest
  std::vector<ImageFile> files;     // the layer above them
  std::vector<std::string> entrypoint, command, environment;  // environment: "NAME=value"
  std::string working_dir = "/";
  std::string user;                  // "1000" or "1000:1000"; empty: root
  std::vector<std::string> volumes;  // directories for which Docker and podman create a volume
  std::string architecture;          // "amd64" or "arm64"; empty: this machine's
};

// Missing parent directories are added. kBadRequest: no name, a relative path, a path given twice,
// an unknown architecture; kNotFound: a host path or layer that is no readable file. Executable
// files stay so; all belong to root.
Result<std::string> build_image(const ImageRecipe& recipe);
// build_image into a file, whole or not at all.
Status write_image(const ImageRecipe& recipe, const std::string& out_path);

// A name in a containerd, and the digest of the manifest or index that it refers to.
struct NamedImage {
  std::string name, digest;
};

// Imports an archive (OCI layout or `docker save`, plain or compressed) into the containerd at
// `socket`, where CRI finds it. Blocks until it is there; returns the images that the archive
// contained. kBadRequest: the archive is refused; kUnavailable: nobody listens.
Result<std::vector<NamedImage>> import_image(const std::string& socket,
                                             const std::string& archive_path);

// Returns all names in the containerd at `socket`: those of tags, of digests, and ids. Blocks.
Result<std::vector<NamedImage>> list_images(const std::string& socket);

// Removes the image from the containerd at `socket`, unless it has further tags: then only this
// one. Running containers aren't affected. Blocks; ok if there is no such image.
Status remove_image(const std::string& socket, const std::string& name);

}  // namespace kubus::agents
