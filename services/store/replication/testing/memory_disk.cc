#include "services/store/replication/testing/memory_disk.h"

#include <algorithm>

namespace kubus::store::testing {

Result<std::vector<std::string>> MemoryDisk::list() {
  std::vector<std::string> names;
  for (const auto& [name, bytes] : files) names.push_back(name);
  return names;
}

Result<Buffer> MemoryDisk::read(const std::string& name, uint64_t offset, size_t size) {
  auto file = files.find(name);
  if (file == files.end()) return Error(Code::kNotFound, path(name) + " doesn't exist");
  ByteView rest = ByteView(file->second).subspan(std::min<size_t>(offset, file->second.size()));
  rest = rest.first(std::min(size, rest.size()));
  return Buffer(rest.begin(), rest.end());
}

Status MemoryDisk::write(const std::string& name, uint64_t offset,
                         std::span<const ByteView> parts) {
  constexpr size_t kSector = 512;
  if (dead_) return no_power();
  Buffer& file = files[name];
  Buffer before = random_ ? file : Buffer();
  uint64_t end = offset;
  for (ByteView part : parts) {
    file.resize(std::max<size_t>(file.size(), end + part.size()));
    std::copy(part.begin(), part.end(), file.data() + end);
    end += part.size();
  }
  if (!random_) return {};
  before.resize(file.size());
  for (size_t at = offset / kSector * kSector; at < end; at += kSector) {
    if (random_() % 4 == 0)
      std::copy_n(before.data() + at, std::min(kSector, file.size() - at), file.data() + at);
  }
  return no_power();
}

Status MemoryDisk::replace(const std::string& name, ByteView content) {
  if (dead_) return no_power();
  if (!random_ || random_() % 2 == 0) files[name].assign(content.begin(), content.end());
  return random_ ? no_power() : Status();
}

Status MemoryDisk::remove(const std::string& name) {
  if (dead_) return no_power();
  files.erase(name);
  return {};
}

void MemoryDisk::restore_power() {
  random_ = nullptr;
  dead_ = false;
}

Error MemoryDisk::no_power() {
  dead_ = true;
  return Error(Code::kUnavailable, "the power was cut");
}

}  // namespace kubus::store::testing
