#include "agents/kubelet/storage/pool/send_stream.h"

#include <linux/falloc.h>

namespace kubus::kubelet::btrfs {
namespace {

// The numbers of the format, which the kernel's public headers lack.
constexpr uint32_t kSubvolumeCommand = 1, kSnapshotCommand = 2, kSymlinkCommand = 8,
                   kEndCommand = 21;
constexpr uint32_t kUuidAttribute = 1, kPathAttribute = 15, kNewPathAttribute = 16,
                   kLinkAttribute = 17, kDataAttribute = 19, kClonePathAttribute = 22,
                   kFallocateModeAttribute = 25;

uint32_t little_endian(std::string_view bytes) {
  uint32_t out = 0;
  for (auto at = bytes.rbegin(); at != bytes.rend(); ++at)
    out = out << 8 | static_cast<uint8_t>(*at);
  return out;
}

bool stays_inside(std::string_view path) {
  return path.find('\0') == path.npos && ("/" + std::string(path) + "/").find("/../") == path.npos;
}

}  // namespace

Result<int64_t> SendStream::add(std::string_view bytes) {
  constexpr std::string_view kMagic{"btrfs-stream\0\2\0\0\0", 17};
  // A command's head has its length in 4 bytes, its number in 2, and a checksum.
  constexpr size_t kHeadBytes = 10, kMaxCommandBytes = 1 << 20, kBlockBytes = 4096;
  constexpr const char* kRefusal = "the stream is malformed, or reaches beyond its snapshot";
  std::string_view rest = unchecked_.append(bytes);
  if (part_ == Part::kMagic) {
    if (rest.size() < kMagic.size()) return 0;
    if (!rest.starts_with(kMagic)) return Error(Code::kInternal, kRefusal);
    rest.remove_prefix(kMagic.size());
    part_ = Part::kSubvolume;
  }
  int64_t space = 0;
  while (rest.size() >= kHeadBytes) {
    const size_t length = little_endian(rest.substr(0, 4));
    if (length > kMaxCommandBytes) return Error(Code::kInternal, kRefusal);
    if (rest.size() < kHeadBytes + length) break;
    if (!take_command(little_endian(rest.substr(4, 2)), rest.substr(kHeadBytes, length)))
      return Error(Code::kInternal, kRefusal);
    rest.remove_prefix(kHeadBytes + length);
    space += static_cast<int64_t>(length + 2 * kBlockBytes);
  }
  unchecked_.erase(0, unchecked_.size() - rest.size());
  if (data_left_ < 0) return Error(Code::kInvalid, "the files exceed the claim's quota");
  return space;
}

// An attribute has its type and its length in 2 bytes each. Data has no length, and comes last.
bool SendStream::take_command(uint32_t command, std::string_view attributes) {
  const bool creates = command == kSubvolumeCommand || command == kSnapshotCommand;
  if (part_ != (creates ? Part::kSubvolume : Part::kFiles)) return false;
  while (attributes.size() >= 2) {
    const uint32_t type = little_endian(attributes.substr(0, 2));
    if (type == kDataAttribute) break;
    const size_t length = little_endian(attributes.substr(2, 2));
    if (attributes.size() < 4 + length) return false;
    if (!take_attribute(command, type, attributes.substr(4, length))) return false;
    attributes.remove_prefix(4 + length);
  }
  data_left_ -= std::ssize(attributes);
  part_ = command == kEndCommand ? Part::kEnd : Part::kFiles;
  return true;
}

bool SendStream::take_attribute(uint32_t command, uint32_t type, std::string_view value) {
  switch (type) {
    case kUuidAttribute:
      if (part_ == Part::kSubvolume) uuid_ = value;
      return true;
    case kPathAttribute:
      return part_ == Part::kSubvolume ? value == name_ : stays_inside(value);
    case kLinkAttribute:
    case kNewPathAttribute:
    case kClonePathAttribute:
      return command == kSymlinkCommand || stays_inside(value);
    case kFallocateModeAttribute:  // with another mode, a few bytes could fill the pool
      return (little_endian(value) & FALLOC_FL_PUNCH_HOLE) != 0;
    default:
      return true;
  }
}

}  // namespace kubus::kubelet::btrfs
