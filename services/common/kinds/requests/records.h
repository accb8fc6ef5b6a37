// A row of messages, each after its size in four bytes, little-endian. Pure.
#pragma once

#include <flatbuffers/base.h>

#include <cstring>
#include <string>
#include <string_view>

namespace kubus::requests {

inline std::string with_size(const std::string& message) {
  const uint32_t size = flatbuffers::EndianScalar(static_cast<uint32_t>(message.size()));
  std::string out(sizeof size, '\0');
  std::memcpy(out.data(), &size, sizeof size);
  return out + message;
}

// Removes the first message and returns it. Returns "" if there is no whole one.
inline std::string_view take_record(std::string_view* records) {
  uint32_t size = 0;
  if (records->size() < sizeof size) return {};
  std::memcpy(&size, records->data(), sizeof size);
  size = flatbuffers::EndianScalar(size);
  if (size > records->size() - sizeof size) return {};
  const std::string_view message = records->substr(sizeof size, size);
  records->remove_prefix(sizeof size + size);
  return message;
}

}  // namespace kubus::requests
