// The record of a key that is being replaced, in pki/. While it exists, the files of that key
// follow from it (setup/signing_keys.h), so each step is one atomic write.
#pragma once

#include <array>
#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

struct SigningKey {
  const char* word;  // in commands
  const char* name;  // in sentences, after "the"
  const char *private_file, *public_file, *record_file;
};
inline constexpr SigningKey kAuthority{"ca", "CA", "ca.key", "ca.crt", "rotation-ca.json"};
inline constexpr SigningKey kAccountKey{"service-account-key", "key of service accounts", "sa.key",
                                        "sa.pub", "rotation-sa.json"};
inline constexpr std::array kSigningKeys{&kAuthority, &kAccountKey};
// In pki/: a line with the hash of each key that a rotation has dropped.
inline constexpr const char* kDroppedKeysFile = "dropped-keys";
// Returns null if the word names none.
const SigningKey* find_signing_key(std::string_view word);

// A phase begins on any machine of the control plane only when all have reached the one before.
enum class RotationPhase : uint8_t {
  kNone,     // before the first, and after the last
  kTrusted,  // the old key signs; both are accepted
  kSigning,  // the new key signs
  kOverlap,  // and nodes, Pods and Secrets have got what it has signed
  kDropped   // only the new key is accepted; nodes may still have to learn of that
};

struct Rotation {
  const SigningKey* key = &kAuthority;
  RotationPhase phase = RotationPhase::kNone;
  std::string old_public = {}, new_public = {};  // certificates or public keys, PEM
  // The new CA, signed by the old one. For the key of service accounts, that of the front proxy.
  std::string cross_certificate = {};
  int64_t since = 0;  // when the overlap began, in unix seconds
  // Secret. Only the key of service accounts keeps its old one, for what derives from it.
  std::string old_key = {}, new_key = {};

  Rotation without_secrets() const;
  // Whether clients that know only the old key need the cross certificate.
  bool needs_cross_certificate() const {
    return phase == RotationPhase::kSigning || phase == RotationPhase::kOverlap;
  }
};
boost::json::object as_json(const Rotation& rotation);
// kBadRequest: it is malformed.
Result<Rotation> parse_rotation(const boost::json::value& value);

// Returns the phase kNone if there is no record. kBadRequest: the file is malformed.
Result<Rotation> read_rotation(const Layout& layout, const SigningKey& key);
// Writes durably. The phase kNone removes the record.
Status write_rotation(const Layout& layout, const Rotation& rotation);
bool is_being_replaced(const Layout& layout, const SigningKey& key);

// Returns the private keys of service accounts that count, first the one that signs; none if the
// files can't be read.
std::vector<std::string> account_keys_of(const Layout& layout);

}  // namespace kubus::machine
