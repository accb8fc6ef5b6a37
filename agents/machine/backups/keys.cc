#include "agents/machine/backups/keys.h"

#include <fmt/format.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>

#include "agents/machine/backups/names.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/state/backup_keys.h"
#include "bus/kit/requests.h"
#include "schemas/core/v1/config_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"
#include "services/common/host/secrets/seal.h"
#include "services/history/records/file/file.h"
#include "services/history/records/record.h"

namespace kubus::machine {
namespace {

constexpr size_t kBackupKeyBytes = 32, kShortHashDigits = 8;
using BackupSecrets = std::vector<std::string>;

ObjectKey key_of_backup_secret() {
  return {&schema::builtin_kind("", "secrets"), "kube-system", BackupKey::kSecretName};
}

// The present key has the name "key", and earlier ones "former-ID".
BackupSecrets backup_secrets_in(const Object& secret) {
  BackupSecrets out;
  for (const auto* entry : Elements(secret.as<core::v1::Secret>()->data())) {
    const auto* value = entry->value();
    if (value == nullptr || value->size() < kBackupKeyBytes) continue;
    out.emplace(text_of(entry->key()) == "key" ? out.begin() : out.end(), value->begin(),
                value->end());
  }
  return out;
}

// Returns an empty Object if there is none.
Result<Object> get_backup_secret(Session& session) {
  auto secret = session.get(key_of_backup_secret());
  return secret || secret.error().code != Code::kNotFound ? secret : Object();
}

// The Secret is immutable, so it is replaced. `former` empty: there is none.
Status write_backup_secret(const Layout& layout, const Object& former,
                           const BackupSecrets& secrets) {
  ObjectKey key = key_of_backup_secret();
  boost::json::object object{{"immutable", true}};
  make_object(object, "metadata")["name"] = key.name;
  for (const std::string& secret : secrets) {
    std::string name = secret == secrets.front() ? "key" : "former-" + BackupKey(secret).id();
    make_object(object, "data")[name] = codec::base64(as_bytes(secret));
  }
  auto request = kit::create_request(*key.kind, key.ns, object, {});
  auto session = request ? open_as_cluster(layout) : request.error();
  if (!session) return session.error();
  if (former) {
    kit::WriteOptions same;
    same.uid = former.uid();
    request->operations.insert(
        request->operations.begin(),
        std::move(kit::delete_request(key, std::nullopt, same).operations[0]));
    request->atomic = true;
  }
  auto answer = (*session)->call(*std::move(request));
  return answer ? Status() : answer.error();
}

BackupKeys as_backup_keys(const BackupSecrets& secrets) {
  return {secrets.begin(), secrets.end()};
}

}  // namespace

// HKDF's step "extract", with the purpose as the salt. So `openssl dgst -hmac` computes a password
// without the secret in its command line.
std::string BackupKey::derive(const std::string& purpose) const {
  std::array<uint8_t, kBackupKeyBytes> digest{};
  KUBUS_CHECK(HMAC(EVP_sha256(), purpose.data(), static_cast<int>(purpose.size()),
                   as_bytes(secret_).data(), secret_.size(), digest.data(), nullptr) != nullptr);
  return to_hex(ByteView(digest.data(), digest.size()));
}

// The purposes of public values have a slash, which no repository's name has.
std::string BackupKey::id() const {
  return derive("id/").substr(0, kShortHashDigits);
}

std::string BackupKey::repository_name(const Object& claim, const std::string& node) const {
  constexpr size_t kMaxNameBytes = 100, kHashDigits = 16;
  std::string purpose = fmt::format("claim/{}{}{}", claim.uid(), node.empty() ? "" : "/", node);
  return fmt::format("{}_{}_{}", claim.ns(), claim.name().substr(0, kMaxNameBytes),
                     derive(purpose).substr(0, kHashDigits));
}

bool BackupKey::has_saved(const Object& claim, const SavedClaim& saved) const {
  const std::string name = split_path(saved.repository).second;
  return name.starts_with(repository_name(claim)) ||
         name.starts_with(repository_name(claim, saved.node));
}

std::string BackupKey::password(const std::string& repository) const {
  return derive(repository.substr(repository.rfind('/') + 1));
}

const BackupKey* find_backup_key(const BackupKeys& keys, const std::string& id) {
  auto found = std::ranges::find(keys, id, &BackupKey::id);
  return found == keys.end() ? nullptr : &*found;
}

Result<BackupKeys> settle_backup_keys(Session& session, bool replace) {
  auto secret = get_backup_secret(session);
  if (!secret) return secret.error();
  std::string folder = session.layout().pki("");
  BackupSecrets stored = *secret ? backup_secrets_in(*secret) : BackupSecrets();
  BackupSecrets all = read_backup_secrets(folder);
  // A key that the file knows already isn't newer than its first. Any other is: another machine
  // has created it.
  bool stored_is_newer = !stored.empty() && std::ranges::count(all, stored.front()) == 0;
  all.insert(stored_is_newer ? all.begin() : all.end(), stored.begin(), stored.end());
  if (replace || all.empty()) {
    auto fresh = new_backup_secret();
    if (!fresh) return fresh.error();
    all.insert(all.begin(), *std::move(fresh));
  }
  if (Status s = write_backup_secrets(folder, all); !s) return s.error();
  if (!stored.empty() && stored.front() == all.front()) return as_backup_keys(all);
  Status written = write_backup_secret(session.layout(), *secret, all);
  if (!written && written.error().code == Code::kAlreadyExists && !replace)
    return settle_backup_keys(session);
  return written ? Result<BackupKeys>(as_backup_keys(all)) : written.error();
}

Result<BackupKeys> known_backup_keys(Session& session) {
  auto secret = get_backup_secret(session);
  if (!secret) return secret.error();
  BackupSecrets all = read_backup_secrets(session.layout().pki(""));
  if (*secret) std::ranges::copy(backup_secrets_in(*secret), std::back_inserter(all));
  return as_backup_keys(all);
}

Result<BackupKeys> backup_keys_from(const std::string& folder, const std::string& archive) {
  BackupSecrets all = read_backup_secrets(folder);
  auto ring = secrets::KeyRing::parse(read_or_empty(folder + "/secrets.keys"));
  if (!ring) return as_backup_keys(all);
  auto reader = archive::FileReader::open(archive);
  if (!reader) return reader.error();
  const ObjectKey wanted = key_of_backup_secret();
  for (;;) {
    auto block = (*reader)->next();
    if (!block) return block.error();
    if (block->empty()) return as_backup_keys(all);
    archive::Entries entries(block->view());
    while (auto entry = entries.next()) {
      if (entry->what != archive::Entry::Secret::kBody) continue;
      auto record = archive::decode_record(entry->record);
      if (!record || record->header.kind != wanted.kind->number) continue;
      auto body =
          secrets::open(*ring, {(*reader)->header().cluster, entry->revision}, entry->secret);
      auto secret = body ? Object::from(*wanted.kind, Payload(*std::move(body))) : std::nullopt;
      if (secret && secret->key() == wanted)
        std::ranges::copy(backup_secrets_in(*secret), std::back_inserter(all));
    }
  }
}

}  // namespace kubus::machine
