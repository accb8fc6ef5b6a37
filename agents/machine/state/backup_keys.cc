#include "agents/machine/state/backup_keys.h"

#include <openssl/rand.h>

#include <array>
#include <set>

#include "schemas/lib/base/hex.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {

std::vector<std::string> read_backup_secrets(const std::string& folder) {
  std::vector<std::string> out;
  for (const std::string& line : read_lines(folder + "/" + kBackupKeysFile)) {
    Buffer bytes;
    if (!line.empty() && from_hex(line, &bytes)) out.emplace_back(as_text(bytes));
  }
  return out;
}

Status write_backup_secrets(const std::string& folder, const std::vector<std::string>& secrets) {
  std::string text, path = folder + "/" + kBackupKeysFile;
  std::set<std::string> seen;
  for (const std::string& secret : secrets) {
    if (seen.insert(secret).second) text += to_hex(as_bytes(secret)) + "\n";
  }
  return text == read_or_empty(path) ? Status() : write_file(path, text, kSecretMode);
}

Result<std::string> new_backup_secret() {
  std::array<uint8_t, 32> random{};
  if (RAND_bytes(random.data(), static_cast<int>(random.size())) != 1)
    return Error(Code::kInternal, "OpenSSL has no random numbers");
  return to_hex(ByteView(random.data(), random.size()));
}

}  // namespace kubus::machine
