#include "services/common/host/node/kept_file.h"

#include <cstring>
#include <filesystem>

#include "services/common/host/os/files.h"

namespace kubus::agents {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kMagic = "kubus1\n";
constexpr size_t kHeader = kMagic.size() + sizeof(uint64_t);

// FNV-1a: detects damaged files; it isn't a protection against attackers.
uint64_t checksum(std::string_view bytes) {
  uint64_t out = 14695981039346656037ULL;
  for (char c : bytes) out = (out ^ static_cast<unsigned char>(c)) * 1099511628211ULL;
  return out;
}

}  // namespace

Status replace_file(const std::string& path, std::string_view content) {
  std::error_code code;
  fs::create_directories(fs::path(path).parent_path(), code);
  return write_atomically(path, content, {.mode = kSecretMode}, "~");
}

Status write_kept_file(const std::string& path, std::string_view content) {
  uint64_t sum = checksum(content);
  std::string text(kMagic);
  text.append(reinterpret_cast<const char*>(&sum), sizeof(sum));
  return replace_file(path, text.append(content));
}

std::optional<std::string> read_kept_file(const std::string& path, uintmax_t max_bytes) {
  std::error_code code;
  uintmax_t size = fs::file_size(path, code);
  if (code || size < kHeader || size > kHeader + max_bytes) return std::nullopt;
  std::string text = read_or_empty(path);
  if (text.size() < kHeader || !text.starts_with(kMagic)) return std::nullopt;
  uint64_t sum = 0;
  std::memcpy(&sum, text.data() + kMagic.size(), sizeof(sum));
  text.erase(0, kHeader);
  if (checksum(text) != sum) return std::nullopt;
  return text;
}

}  // namespace kubus::agents
