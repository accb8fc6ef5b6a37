// The directory of a member's log. Adapters: open_disk() (files) and testing/memory_disk.h. All
// calls block; different threads may use different files. Errors are kUnavailable, with the path.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"

namespace kubus::store {

class Disk {
 public:
  virtual ~Disk() = default;
  // In the order of names.
  virtual Result<std::vector<std::string>> list() = 0;
  // Returns fewer bytes if the file ends before. kNotFound: there is no such file.
  virtual Result<Buffer> read(const std::string& name, uint64_t offset = 0,
                              size_t size = SIZE_MAX) = 0;
  // Creates the file if needed. Afterwards all of it is durable. A crash may leave any of the
  // bytes unwritten.
  virtual Status write(const std::string& name, uint64_t offset,
                       std::span<const ByteView> parts) = 0;
  // Durable afterwards. A crash leaves the old content or the new one.
  virtual Status replace(const std::string& name, ByteView content) = 0;
  virtual Status remove(const std::string& name) = 0;
  // For messages.
  virtual std::string path(const std::string& name) const = 0;
};

// Creates the directory if it doesn't exist.
Result<std::shared_ptr<Disk>> open_disk(const std::string& directory);

}  // namespace kubus::store
