// Checks the output of `btrfs send --proto 2` on its way to `btrfs receive`, which trusts it. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet::btrfs {

// Accepts one subvolume of the given name, whose paths stay in it unless links are followed.
class SendStream {
 public:
  SendStream(std::string name, int64_t max_data_bytes)
      : name_(std::move(name)), data_left_(max_data_bytes > 0 ? max_data_bytes : INT64_MAX) {}

  // Checks the commands that these bytes complete, and returns the most disk space that they take.
  // After an error, the bytes must not be passed on.
  Result<int64_t> add(std::string_view bytes);
  bool is_complete() const { return part_ == Part::kEnd; }
  // Of the sent snapshot, as 16 bytes.
  const std::string& uuid() const { return uuid_; }

 private:
  enum class Part : uint8_t { kMagic, kSubvolume, kFiles, kEnd };

  bool take_command(uint32_t command, std::string_view attributes);
  bool take_attribute(uint32_t command, uint32_t type, std::string_view value);

  std::string name_, uuid_, unchecked_;
  int64_t data_left_;
  Part part_ = Part::kMagic;
};

}  // namespace kubus::kubelet::btrfs
