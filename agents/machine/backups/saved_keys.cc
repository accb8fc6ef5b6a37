#include "agents/machine/backups/saved_keys.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "agents/machine/backups/keys.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/state/backup_keys.h"
#include "agents/machine/state/rotations.h"
#include "schemas/lib/base/hex.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/bundles.h"
#include "services/common/host/secrets/keyring.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/credentials/revocations.h"

namespace kubus::machine {
namespace {

constexpr const char *kSavedKeysAnnotation = "kubus.io/saved-keys",
                     *kSecretsKeysFile = "secrets.keys";
constexpr int kPrivateFolder = 0700;

// A file that can't be read has none.
std::vector<secrets::Key> secrets_keys_in(const std::string& folder) {
  auto ring = secrets::KeyRing::parse(read_or_empty(folder + "/" + kSecretsKeysFile));
  return ring ? ring->keys() : std::vector<secrets::Key>();
}

// Covers what a restore needs to be current, and is equal on all machines of the control plane.
std::string digest_of_keys(const std::string& folder) {
  std::vector<secrets::Key> ring = secrets_keys_in(folder);
  std::vector<std::string> parts{ring.empty() ? "" : secrets::id_text(ring.front().id)};
  for (const SigningKey* key : kSigningKeys)
    std::ranges::copy(pki::key_hashes(read_or_empty(folder + "/" + key->public_file)),
                      std::back_inserter(parts));
  if (auto revoked = revocations::List::parse(read_or_empty(folder + "/revoked.json"))) {
    for (const auto& [name, one] : revoked->by_name()) parts.push_back(name);
  }
  return to_hex(secrets::sha256(as_bytes(fmt::to_string(fmt::join(parts, " ")))));
}

bool is_in_state(const Layout& layout, const std::string& folder) {
  std::error_code ignored;
  return (std::filesystem::weakly_canonical(folder, ignored).string() + "/")
      .starts_with(layout.dir + "/");
}

// Rotations replace each key, but the earlier keys of files stay.
bool are_keys_of_one_cluster(const std::string& one, const std::string& other) {
  std::vector<std::string> ours = read_backup_secrets(one), theirs = read_backup_secrets(other);
  return std::ranges::find_first_of(ours, theirs) != ours.end() ||
         pki::share_a_key(read_or_empty(one + "/ca.crt"), read_or_empty(other + "/ca.crt"));
}

// Writes the keys of `newer`, and then those that only `older` has.
Status merge_keys(const std::string& newer, const std::string& older, const std::string& to) {
  std::vector<secrets::Key> all = secrets_keys_in(newer);
  for (const secrets::Key& key : secrets_keys_in(older)) {
    if (std::ranges::count(all, key.id, &secrets::Key::id) == 0) all.push_back(key);
  }
  secrets::KeyRing ring;
  std::for_each(all.rbegin(), all.rend(), [&](const secrets::Key& key) { ring.add_newest(key); });
  std::vector<std::string> of_files = read_backup_secrets(newer);
  std::ranges::copy(read_backup_secrets(older), std::back_inserter(of_files));
  if (Status s = make_directories(to, kPrivateFolder); !s) return s;
  if (Status s = write_backup_secrets(to, of_files); !s) return s;
  return write_file(to + "/" + kSecretsKeysFile, ring.render(), kSecretMode);
}

}  // namespace

Result<bool> are_keys_saved(Session& session) {
  auto system = session.get(backups::system_namespace());
  if (!system) return system.error();
  return system->annotation(kSavedKeysAnnotation) == digest_of_keys(session.layout().pki(""));
}

Status save_keys(Session& session, const std::string& folder) {
  const Layout& layout = session.layout();
  if (is_in_state(layout, folder))
    return Error(Code::kBadRequest,
                 folder + " is in the state directory, and would be lost with it");
  if (auto keys = settle_backup_keys(session); !keys) return keys.error();
  std::error_code ignored;
  if (exists(folder) && !std::filesystem::is_empty(folder, ignored) &&
      !are_keys_of_one_cluster(layout.pki(""), folder))
    return Error(Code::kConflict,
                 folder + " has other files than this cluster's keys; name a new folder");
  if (Status s = copy_keys(layout.pki(""), folder); !s) return s;
  auto accepted = accept_saved_keys(layout, folder);
  if (accepted && !*accepted)
    return Error(Code::kConflict, "a key has changed meanwhile; repeat the command");
  return accepted ? Status() : accepted.error();
}

Result<bool> accept_saved_keys(const Layout& layout, const std::string& folder) {
  std::string digest = digest_of_keys(layout.pki(""));
  if (is_in_state(layout, folder) || digest_of_keys(folder) != digest) return false;
  Status recorded = annotate_system(layout, {{kSavedKeysAnnotation, digest}});
  return recorded ? Result<bool>(true) : recorded.error();
}

Status forget_saved_keys(const Layout& layout) {
  return annotate_system(layout, {{kSavedKeysAnnotation, nullptr}});
}

Result<std::string> find_saved_keys(const std::string& folder) {
  std::error_code ignored;
  for (const std::string& candidate : {folder, folder + "/pki"}) {
    if (!secrets_keys_in(candidate).empty())
      return std::filesystem::absolute(candidate, ignored).string();
  }
  return Error(Code::kNotFound, fmt::format("{} has no readable {}; --keys takes the folder of "
                                            "`kubus backup save-keys`, or a copy of pki/",
                                            folder, kSecretsKeysFile));
}

Status copy_keys(const std::string& from, const std::string& to) {
  if (Status s = merge_keys(from, to, to); !s) return s;
  std::error_code code, ignored;
  // The record of a finished rotation would bring its old key back.
  for (const SigningKey* key : kSigningKeys)
    std::filesystem::remove(to + "/" + key->record_file, ignored);
  for (const auto& entry : std::filesystem::directory_iterator(from, code)) {
    std::string name = entry.path().filename();
    if (!entry.is_regular_file(ignored) || name == kSecretsKeysFile || name == kBackupKeysFile)
      continue;
    auto text = read_file(entry.path());
    if (Status s = text ? write_file(to + "/" + name, *text, kSecretMode) : text.error(); !s)
      return s;
  }
  return code ? Error(Code::kInternal, from + ": " + code.message()) : Status();
}

Status add_earlier_keys(const std::string& from, const std::string& to) {
  return merge_keys(to, from, to);
}

}  // namespace kubus::machine
