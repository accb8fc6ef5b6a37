#include "agents/machine/state/rotations.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cerrno>
#include <cstdio>

#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

constexpr std::array<std::string_view, 5> kPhaseNames{"none", "trusted", "signing", "overlap",
                                                      "dropped"};

}  // namespace

const SigningKey* find_signing_key(std::string_view word) {
  for (const SigningKey* key : kSigningKeys) {
    if (key->word == word) return key;
  }
  return nullptr;
}

Rotation Rotation::without_secrets() const {
  return {key, phase, old_public, new_public, cross_certificate, since};
}

boost::json::object as_json(const Rotation& r) {
  return {{"key", r.key->word},
          {"phase", kPhaseNames.at(static_cast<size_t>(r.phase))},
          {"oldPublic", r.old_public},
          {"newPublic", r.new_public},
          {"crossCertificate", r.cross_certificate},
          {"since", r.since},
          {"oldKey", r.old_key},
          {"newKey", r.new_key}};
}

Result<Rotation> parse_rotation(const boost::json::value& value) {
  const SigningKey* key = find_signing_key(text_in(value, "key"));
  auto phase = std::ranges::find(kPhaseNames, text_in(value, "phase"));
  if (key == nullptr || phase == kPhaseNames.end())
    return Error(Code::kBadRequest, "it names no known key and phase of a rotation");
  return Rotation{key,
                  static_cast<RotationPhase>(phase - kPhaseNames.begin()),
                  string_in(value, "oldPublic"),
                  string_in(value, "newPublic"),
                  string_in(value, "crossCertificate"),
                  number_in(value, "since"),
                  string_in(value, "oldKey"),
                  string_in(value, "newKey")};
}

Result<Rotation> read_rotation(const Layout& layout, const SigningKey& key) {
  std::string path = layout.pki(key.record_file);
  auto text = read_file(path);
  if (!text) return exists(path) ? Result<Rotation>(text.error()) : Rotation{&key};
  boost::system::error_code ignored;
  auto out = parse_rotation(boost::json::parse(*text, ignored));
  if (out && out->key == &key && !out->new_public.empty() && !out->new_key.empty()) return out;
  return Error(Code::kBadRequest, path +
                                      " is malformed; restore it from a copy of pki/, or from "
                                      "another machine of the control plane");
}

Status write_rotation(const Layout& layout, const Rotation& rotation) {
  std::string path = layout.pki(rotation.key->record_file);
  if (rotation.phase != RotationPhase::kNone) {
    Status s = write_file(path, boost::json::serialize(as_json(rotation)) + "\n", kSecretMode);
    return s ? sync_directory(layout.pki("")) : s;
  }
  // The files that followed from the record must be durable first.
  if (Status s = sync_directory(layout.pki("")); !s) return s;
  if (std::remove(path.c_str()) != 0 && errno != ENOENT)
    return errno_error("cannot remove " + path);
  return sync_directory(layout.pki(""));
}

bool is_being_replaced(const Layout& layout, const SigningKey& key) {
  return exists(layout.pki(key.record_file));
}

std::vector<std::string> account_keys_of(const Layout& layout) {
  auto r = read_rotation(layout, kAccountKey);
  if (!r) return {};
  if (r->phase == RotationPhase::kTrusted) return {r->old_key, r->new_key};
  if (r->needs_cross_certificate()) return {r->new_key, r->old_key};
  if (r->phase == RotationPhase::kDropped) return {r->new_key};
  std::string key = read_or_empty(layout.pki(kAccountKey.private_file));
  if (key.empty()) return {};
  return {key};
}

}  // namespace kubus::machine
