#include "agents/machine/rotation/steps.h"

#include <fmt/format.h>
#include <algorithm>

#include "agents/machine/setup/certificates.h"
#include "agents/machine/setup/signing_keys.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/bundles.h"

namespace kubus::machine {
namespace {

bool is_key_of(const std::string& key, const std::string& public_part) {
  std::string hash = pki::key_hash(key);
  return !hash.empty() && hash == pki::key_hash(public_part);
}

// Returns the record that follows on `present`. `signer`: the hash of the key in use.
Result<Rotation> next_record(const Rotation& present, const std::string& signer,
                             const Rotation& order) {
  using enum RotationPhase;
  const char* name = order.key->name;
  if (!is_key_of(present.new_public, order.new_public)) {
    if (present.phase == kNone && signer == pki::key_hash(order.new_public)) return present;
    if (present.phase > kTrusted || order.phase != kTrusted ||
        signer != pki::key_hash(order.old_public))
      return Error(Code::kConflict, fmt::format("it has another {} than this machine", name));
    if (!is_key_of(order.new_key, order.new_public) ||
        (order.key == &kAccountKey && !is_key_of(order.old_key, order.old_public)))
      return Error(Code::kBadRequest, fmt::format("the order lacks the {}", name));
    return order;
  }
  bool follows = order.phase == kNone
                     ? present.phase == kDropped
                     : static_cast<int>(order.phase) <= static_cast<int>(present.phase) + 1;
  if (!follows) return Error(Code::kConflict, "it has missed a step of the rotation");
  if (order.phase != kNone && order.phase <= present.phase) return present;
  Rotation out = present;
  out.phase = order.phase;
  if (out.phase == kOverlap) out.since = order.since;
  if (out.phase == kDropped) out.old_key.clear();
  return out;
}

Result<std::string> cross_sign_front_proxy(const Rotation& rotation, int64_t now) {
  auto before = front_proxy_authority(rotation.old_key, now);
  auto after = front_proxy_authority(rotation.new_key, now);
  if (!before || !after) return before ? after.error() : before.error();
  return pki::cross_sign(after->certificate_pem, *before);
}

Status record_dropped(const Layout& layout, const std::string& hash) {
  std::string path = layout.pki(kDroppedKeysFile);
  if (std::ranges::count(read_lines(path), hash) != 0) return {};
  return write_file(path, read_or_empty(path) + hash + "\n");
}

}  // namespace

Result<Rotation> create_rotation(const Layout& layout, const SigningKey& key, int64_t now) {
  if (Status s = check_signing_keys(layout); !s) return s.error();
  pki::KeyPair old{"", read_or_empty(layout.pki(key.private_file))};
  for (const std::string& block : pki::blocks_of(read_or_empty(layout.pki(key.public_file))))
    old.certificate_pem += block;
  if (!is_key_of(old.key_pem, old.certificate_pem)) {
    return Error(Code::kNotFound,
                 fmt::format("a rotation needs {} and its key {}; put them back",
                             layout.pki(key.public_file), layout.pki(key.private_file)));
  }
  bool is_authority = &key == &kAuthority;
  auto made =
      is_authority ? pki::make_successor(old.certificate_pem, now) : pki::make_signing_key();
  if (!made) return made.error();
  Rotation out{.key = &key,
               .phase = RotationPhase::kTrusted,
               .old_public = old.certificate_pem,
               .new_public = made->certificate_pem,
               .old_key = is_authority ? "" : old.key_pem,
               .new_key = made->key_pem};
  auto cross =
      is_authority ? pki::cross_sign(out.new_public, old) : cross_sign_front_proxy(out, now);
  if (!cross) return cross.error();
  out.cross_certificate = *std::move(cross);
  return out;
}

Status advance_rotation(const ClusterConfig& config, const Layout& layout, const Rotation& order,
                        int64_t now) {
  if (Status s = check_signing_keys(layout); !s) return s;
  auto present = read_rotation(layout, *order.key);
  if (!present) return present.error();
  auto next = next_record(*present, hash_of_signer(layout, *order.key), order);
  if (!next) return next.error();
  // The record is written before the files that follow from it, and removed after them.
  bool ends = next->phase == RotationPhase::kNone;
  Status s = ends ? Status() : write_rotation(layout, *next);
  if (s && next->phase == RotationPhase::kDropped)
    s = record_dropped(layout, pki::key_hash(next->old_public));
  if (s) s = prepare_certificates(config, layout, now);
  return s && ends ? write_rotation(layout, *next) : s;
}

std::string hash_of_signer(const Layout& layout, const SigningKey& key) {
  return pki::key_hash(pki::first_block_of(read_or_empty(layout.pki(key.public_file))));
}

std::vector<Finding> open_rotations(const Layout& layout) {
  std::vector<Finding> out;
  for (const SigningKey* key : kSigningKeys) {
    auto r = read_rotation(layout, *key);
    std::string drop = fmt::format("`kubus rotate drop-old {}", key->word);
    if (!r) {
      out.push_back({r.error().message, "then run `kubus up`"});
    } else if (r->phase == RotationPhase::kOverlap) {
      out.push_back({fmt::format("the {} was replaced at {}, and the old one is still accepted",
                                 key->name, codec::format_time(r->since)),
                     drop + "` lists what still depends on it"});
    } else if (r->phase == RotationPhase::kDropped) {
      out.push_back({fmt::format("the old {} is being dropped", key->name),
                     "if that was interrupted, " + drop + " --yes` continues"});
    } else if (r->phase != RotationPhase::kNone) {
      out.push_back(
          {fmt::format("the {} is being replaced", key->name),
           fmt::format("if that was interrupted, `kubus rotate {}` continues", key->word)});
    }
  }
  return out;
}

}  // namespace kubus::machine
