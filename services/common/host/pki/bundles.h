// Texts with several certificates or public keys, as they exist while a key is being replaced: the
// first one signs, and all are trusted. Everything is PEM.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "services/common/host/pki/pki.h"

namespace kubus::pki {

// Returns each block with a final line break, and without the text between blocks.
std::vector<std::string> blocks_of(std::string_view pem);
// Returns "" if there is none.
std::string first_block_of(std::string_view pem);

// Returns "sha256:…" of the public key of a certificate, a public key or a private key, as kubeadm
// writes it; "" if it is malformed. Of several certificates the first counts.
std::string key_hash(const std::string& pem);
// Returns that of each block.
std::vector<std::string> key_hashes(std::string_view bundle);
// Whether the two have a key in common.
bool share_a_key(std::string_view one, std::string_view other);
// Whether any certificate of the bundle has signed the certificate.
bool is_signed_by_any(const std::string& certificate, std::string_view bundle);

// Returns the common name of the issuer; "" if there is none.
std::string issuer_of(const std::string& certificate);
// Returns an authority with a new key. Its name is "NAME@DIGITS", with the NAME of its predecessor:
// OpenSSL tries only one of several authorities with the same name.
Result<KeyPair> make_successor(const std::string& predecessor, int64_t now_unix_seconds);
// Whether the names differ, and make_successor() leads from the same authority to both.
bool are_related(std::string_view name, std::string_view other);
// Returns the certificate of an authority, issued by another one. Whoever trusts only the issuer
// then accepts a chain through it.
Result<std::string> cross_sign(const std::string& authority, const KeyPair& issuer);

// Returns the secret on which the holders of two keys of make_signing_key() agree (ECDH). kInvalid:
// a key is malformed.
Result<std::string> agree_on_secret(const std::string& own_key, const std::string& their_public);

}  // namespace kubus::pki
