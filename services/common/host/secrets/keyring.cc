#include "services/common/host/secrets/keyring.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <sstream>

#include "schemas/lib/base/hex.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::secrets {
namespace {

constexpr std::string_view kIdDomain = "kubus secrets key id";
constexpr std::string_view kHead =
    "# Encryption keys of this cluster's Secrets, the newest first. Without them, Secrets can't "
    "be\n"
    "# read, not even from backups: keep a copy on another machine.\n";

}  // namespace

std::string id_text(uint64_t id) {
  return fmt::format("{:016x}", id);
}

Key key_of(const KeyBytes& bytes, std::string made) {
  Digest hash = sha256(as_bytes(kIdDomain), bytes);
  Key key{0, bytes, std::move(made)};
  std::memcpy(&key.id, hash.data(), sizeof key.id);
  if (key.id == 0) key.id = 1;  // 0 means not encrypted
  return key;
}

Key make_key(bus::Random& random, std::string made) {
  KeyBytes bytes;
  for (size_t at = 0; at < bytes.size(); at += sizeof(uint64_t)) {
    uint64_t word = random.next();
    std::memcpy(bytes.data() + at, &word, sizeof word);
  }
  return key_of(bytes, std::move(made));
}

Result<KeyRing> KeyRing::parse(std::string_view text) {
  KeyRing ring;
  std::istringstream lines{std::string(text)};
  std::string line;
  for (int number = 1; std::getline(lines, line); ++number) {
    std::istringstream words(line);
    std::string id, key, made;
    words >> id >> key >> made;
    if (id.empty() || id[0] == '#') continue;
    auto wrong = [&](const std::string& what) {
      return Error(Code::kBadRequest, "line " + std::to_string(number) + ": " + what);
    };
    KeyBytes bytes;
    Buffer decoded;
    if (!is_hex(key, 2 * bytes.size()) || !from_hex(key, &decoded))
      return wrong("expected the key's id, the key as 64 hex digits, and when it was created");
    std::copy(decoded.begin(), decoded.end(), bytes.begin());
    Key parsed = key_of(bytes, made);
    if (id != id_text(parsed.id)) return wrong("the key doesn't match its id " + id.substr(0, 16));
    if (ring.find(parsed.id) != nullptr) return wrong("duplicate key");
    ring.keys_.push_back(std::move(parsed));
  }
  return ring;
}

std::string KeyRing::render() const {
  std::string out(kHead);
  for (const Key& key : keys_) {
    out += id_text(key.id) + " " + to_hex(key.bytes);
    out += (key.made.empty() ? "" : " " + key.made) + "\n";
  }
  return out;
}

const Key* KeyRing::find(uint64_t id) const {
  auto at = std::find_if(keys_.begin(), keys_.end(), [&](const Key& k) { return k.id == id; });
  return at == keys_.end() ? nullptr : &*at;
}

void KeyRing::add_newest(Key key) {
  keys_.insert(keys_.begin(), std::move(key));
}
void KeyRing::drop_old() {
  keys_.resize(1);
}

}  // namespace kubus::secrets
