#include "agents/machine/setup/signing_keys.h"

#include <fmt/format.h>

#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/known_nodes.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/bundles.h"

namespace kubus::machine {
namespace {

bool has_other_machines(const Layout& layout) {
  auto nodes = read_known_nodes(layout);
  return is_replicated(layout) || !nodes || !nodes->empty();
}

// Returns a certificate that the CA in use has signed; "" if all were deleted.
std::string signed_earlier(const Layout& layout) {
  for (const char* name : {"node.crt", "admin.crt"}) {
    if (exists(layout.pki(name))) return read_or_empty(layout.pki(name));
  }
  constexpr std::string_view kField = "certificate-authority-data: ";
  for (const std::string& line : read_lines(layout.kubeconfig())) {
    size_t at = line.find(kField);
    if (at == std::string::npos) continue;
    std::string encoded = line.substr(at + kField.size());
    std::erase(encoded, '"');
    if (auto pem = codec::from_base64(encoded)) return std::string(as_text(*pem));
  }
  return "";
}

Error replaced_by_hand(const Layout& layout, const SigningKey& key, std::string_view fault) {
  return Error(
      Code::kConflict,
      fmt::format("{}. Put back the previous {} and {} in {}/pki{}, then replace the {} "
                  "with `kubus rotate {}`",
                  fault, key.private_file, key.public_file, layout.dir,
                  is_replicated(layout) ? " (each machine of the control plane has them)" : "",
                  key.name, key.word));
}

Status check_rotated_key(const Layout& layout, const Rotation& rotation) {
  const SigningKey& key = *rotation.key;
  std::string present = read_or_empty(layout.pki(key.private_file));
  if (present.empty() || pki::share_a_key(present, rotation.old_public + rotation.new_public))
    return {};
  return replaced_by_hand(layout, key,
                          fmt::format("pki/{} was replaced during a rotation", key.private_file));
}

Status check_authority_key(const Layout& layout) {
  std::string key = read_or_empty(layout.pki("ca.key")), ca = read_or_empty(layout.pki("ca.crt"));
  if (!key.empty() && !ca.empty() && pki::key_hash(key) != pki::key_hash(ca))
    return replaced_by_hand(layout, kAuthority, "pki/ca.key isn't the key of pki/ca.crt");
  if (!has_other_machines(layout)) return {};
  if (ca.empty() && !key.empty()) {
    auto renewed = pki::renew_authority("", 0, key);
    if (!renewed) return renewed.error();
    ca = renewed->certificate_pem;
  }
  std::string earlier = signed_earlier(layout);
  if (!ca.empty() && (earlier.empty() || pki::is_signed_by_any(earlier, ca))) return {};
  return replaced_by_hand(
      layout, kAuthority,
      "the CA was deleted or replaced by hand, but the other machines trust only the previous one");
}

// A start would create a key for this machine alone.
Status check_account_key(const Layout& layout) {
  if (!is_replicated(layout) || (exists(layout.pki("sa.key")) && exists(layout.pki("sa.pub"))))
    return {};
  return replaced_by_hand(
      layout, kAccountKey,
      "pki/sa.key or pki/sa.pub is missing, but all machines of the control plane need the same");
}

Status write_if_changed(const std::string& path, const std::string& content, int mode) {
  return read_or_empty(path) == content ? Status() : write_file(path, content, mode);
}

}  // namespace

Status check_signing_keys(const Layout& layout) {
  for (const SigningKey* key : kSigningKeys) {
    auto rotation = read_rotation(layout, *key);
    if (!rotation) return rotation.error();
    Status s = rotation->phase != RotationPhase::kNone ? check_rotated_key(layout, *rotation)
               : key == &kAuthority                    ? check_authority_key(layout)
                                                       : check_account_key(layout);
    if (!s) return s;
  }
  return {};
}

Status install_rotated_keys(const Layout& layout) {
  constexpr int kPublicMode = 0644;
  for (const SigningKey* key : kSigningKeys) {
    auto r = read_rotation(layout, *key);
    if (!r) return r.error();
    if (r->phase == RotationPhase::kNone) continue;
    bool old_signs = r->phase == RotationPhase::kTrusted;
    const std::string& signer = old_signs ? r->old_key : r->new_key;
    std::string trusted = old_signs ? r->old_public + r->new_public : r->new_public;
    if (r->needs_cross_certificate()) trusted += r->old_public;
    Status s;
    if (!signer.empty()) s = write_if_changed(layout.pki(key->private_file), signer, kSecretMode);
    if (s) s = write_if_changed(layout.pki(key->public_file), trusted, kPublicMode);
    if (!s) return s;
  }
  return {};
}

std::string chain_of(const Layout& layout, const std::string& name) {
  if (name != "gateway" && name != "node" && name != "guest-client" && name != "front-proxy")
    return "";
  auto r = read_rotation(layout, name == "front-proxy" ? kAccountKey : kAuthority);
  if (!r || !r->needs_cross_certificate()) return "";
  // A machine that joins knows the CA only by its hash, and needs it at the end of the chain.
  return name == "gateway" ? r->cross_certificate + r->old_public : r->cross_certificate;
}

Result<pki::KeyPair> front_proxy_authority(const std::string& account_key, int64_t now) {
  constexpr const char* kName = "kubus-front-proxy";
  auto key = pki::derive_key(account_key, kName);
  return key ? pki::renew_authority(kName, now, *key) : key.error();
}

}  // namespace kubus::machine
