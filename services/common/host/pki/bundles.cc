#include "services/common/host/pki/bundles.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>

#include "schemas/lib/base/hex.h"

namespace kubus::pki {
namespace {

constexpr char kSuccessorMark = '@';

using HeldBio = std::unique_ptr<BIO, decltype(&BIO_free_all)>;
using HeldKey = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using HeldCertificate = std::unique_ptr<X509, decltype(&X509_free)>;

// The empty password keeps OpenSSL from prompting for one.
template <class Read>
auto read_block(const std::string& pem, Read read) {
  std::array<char, 1> password{};
  HeldBio bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free_all);
  auto* out = read(bio.get(), nullptr, nullptr, password.data());
  ERR_clear_error();
  return out;
}

HeldCertificate read_certificate(const std::string& pem) {
  return {read_block(pem, PEM_read_bio_X509), X509_free};
}

HeldKey read_any_key(const std::string& pem) {
  HeldCertificate certificate = read_certificate(pem);
  EVP_PKEY* key = certificate ? X509_get_pubkey(certificate.get()) : nullptr;
  if (key == nullptr && pem.find("PRIVATE KEY-----") != std::string::npos)
    key = read_block(pem, PEM_read_bio_PrivateKey);
  if (key == nullptr) key = read_block(pem, PEM_read_bio_PUBKEY);
  return {key, EVP_PKEY_free};
}

std::string_view family_of(std::string_view name) {
  return name.substr(0, name.rfind(kSuccessorMark));
}

// An authority of the administrator's may have no key identifier, and needs none: its name differs.
bool name_issuer(X509* certificate, X509* issuer) {
  if (X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) != 1) return false;
  const ASN1_OCTET_STRING* key_id = X509_get0_subject_key_id(issuer);
  if (key_id == nullptr) return true;
  std::unique_ptr<AUTHORITY_KEYID, decltype(&AUTHORITY_KEYID_free)> id(AUTHORITY_KEYID_new(),
                                                                       AUTHORITY_KEYID_free);
  if (!id) return false;
  id->keyid = ASN1_OCTET_STRING_dup(key_id);
  return X509_add1_ext_i2d(certificate, NID_authority_key_identifier, id.get(), 0,
                           X509V3_ADD_REPLACE) == 1;
}

}  // namespace

std::vector<std::string> blocks_of(std::string_view pem) {
  constexpr std::string_view kBegin = "-----BEGIN ", kEnd = "-----END ", kDashes = "-----";
  std::vector<std::string> out;
  for (size_t at = pem.find(kBegin); at != pem.npos;) {
    size_t end = pem.find(kEnd, at);
    if (end != pem.npos) end = pem.find(kDashes, end + kEnd.size());
    if (end == pem.npos) break;
    end += kDashes.size();
    out.push_back(std::string(pem.substr(at, end - at)) + "\n");
    at = pem.find(kBegin, end);
  }
  return out;
}

std::string first_block_of(std::string_view pem) {
  std::vector<std::string> all = blocks_of(pem);
  return all.empty() ? "" : all.front();
}

std::string key_hash(const std::string& pem) {
  HeldKey key = read_any_key(pem);
  unsigned char* der = nullptr;
  int size = key ? i2d_PUBKEY(key.get(), &der) : 0;
  if (size <= 0) return "";
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned length = 0;
  EVP_Digest(der, static_cast<size_t>(size), digest.data(), &length, EVP_sha256(), nullptr);
  OPENSSL_free(der);
  return "sha256:" + to_hex({digest.data(), length});
}

std::vector<std::string> key_hashes(std::string_view bundle) {
  std::vector<std::string> out;
  for (const std::string& block : blocks_of(bundle)) {
    if (std::string hash = key_hash(block); !hash.empty()) out.push_back(std::move(hash));
  }
  return out;
}

bool share_a_key(std::string_view one, std::string_view other) {
  std::vector<std::string> these = key_hashes(one);
  return std::ranges::find_first_of(these, key_hashes(other)) != these.end();
}

bool is_signed_by_any(const std::string& certificate, std::string_view bundle) {
  return std::ranges::any_of(blocks_of(bundle), [&](const std::string& authority) {
    return is_signed_by(certificate, authority);
  });
}

std::string issuer_of(const std::string& certificate) {
  HeldCertificate c = read_certificate(certificate);
  X509_NAME* name = c ? X509_get_issuer_name(c.get()) : nullptr;
  int at = name != nullptr ? X509_NAME_get_index_by_NID(name, NID_commonName, -1) : -1;
  if (at < 0) return "";
  unsigned char* text = nullptr;
  int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
  if (size < 0) return "";
  std::string out(reinterpret_cast<char*>(text), static_cast<size_t>(size));
  OPENSSL_free(text);
  return out;
}

Result<KeyPair> make_successor(const std::string& predecessor, int64_t now) {
  constexpr size_t kDigits = 8;
  auto key = make_signing_key();
  if (!key) return key;
  std::string before = common_name_of(predecessor), hash = key_hash(key->key_pem);
  std::string name =
      std::string(family_of(before)) + kSuccessorMark + hash.substr(hash.find(':') + 1, kDigits);
  return renew_authority(name, now, key->key_pem);
}

bool are_related(std::string_view name, std::string_view other) {
  return name != other && family_of(name) == family_of(other);
}

Result<std::string> cross_sign(const std::string& authority, const KeyPair& issuer) {
  HeldCertificate out = read_certificate(authority), by = read_certificate(issuer.certificate_pem);
  HeldKey key(read_block(issuer.key_pem, PEM_read_bio_PrivateKey), EVP_PKEY_free);
  HeldBio text(BIO_new(BIO_s_mem()), BIO_free_all);
  uint64_t serial = 0;
  bool done = out && by && key && name_issuer(out.get(), by.get()) &&
              RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof serial) == 1 &&
              ASN1_INTEGER_set_uint64(X509_get_serialNumber(out.get()), (serial >> 1) | 1) == 1 &&
              X509_sign(out.get(), key.get(), EVP_sha256()) > 0 &&
              PEM_write_bio_X509(text.get(), out.get()) == 1;
  ERR_clear_error();
  if (!done) return Error(Code::kInternal, "cannot sign the new CA with the key of the old one");
  char* data = nullptr;
  long size = BIO_get_mem_data(text.get(), &data);
  return std::string(data, static_cast<size_t>(size));
}

Result<std::string> agree_on_secret(const std::string& own_key, const std::string& their_public) {
  HeldKey own(read_block(own_key, PEM_read_bio_PrivateKey), EVP_PKEY_free);
  HeldKey theirs(read_block(their_public, PEM_read_bio_PUBKEY), EVP_PKEY_free);
  std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> context(
      own && theirs ? EVP_PKEY_CTX_new(own.get(), nullptr) : nullptr, EVP_PKEY_CTX_free);
  std::array<unsigned char, EVP_MAX_MD_SIZE> secret{};
  size_t size = secret.size();
  bool agreed = context && EVP_PKEY_derive_init(context.get()) == 1 &&
                EVP_PKEY_derive_set_peer(context.get(), theirs.get()) == 1 &&
                EVP_PKEY_derive(context.get(), secret.data(), &size) == 1;
  ERR_clear_error();
  if (!agreed) return Error(Code::kInvalid, "not a key of the curve P-256");
  return std::string(reinterpret_cast<char*>(secret.data()), size);
}

}  // namespace kubus::pki
