#include "services/common/host/pki/pod_keys.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>

#include "services/common/host/pki/bundles.h"

namespace kubus::pki {
namespace {

template <class T>
using Freed = std::unique_ptr<T, void (*)(T*)>;

struct PodKeyType {
  const char *name, *algorithm, *curve;
  size_t bits;  // of RSA
};
constexpr std::array<PodKeyType, 6> kPodKeyTypes{{{"ECDSAP256", "EC", "prime256v1", 0},
                                                  {"ECDSAP384", "EC", "secp384r1", 0},
                                                  {"ECDSAP521", "EC", "secp521r1", 0},
                                                  {"ED25519", "ED25519", "", 0},
                                                  {"RSA3072", "RSA", "", 3072},
                                                  {"RSA4096", "RSA", "", 4096}}};

bool has_pod_key_type(const EVP_PKEY* key) {
  std::array<char, 64> curve{};
  EVP_PKEY_get_group_name(key, curve.data(), curve.size(), nullptr);
  return std::ranges::any_of(kPodKeyTypes, [&](const PodKeyType& type) {
    return EVP_PKEY_is_a(key, type.algorithm) == 1 &&
           std::string_view(type.curve) == curve.data() &&
           (type.bits == 0 || type.bits == static_cast<size_t>(EVP_PKEY_get_bits(key)));
  });
}

EVP_PKEY* generate_pod_key(std::string_view name) {
  for (const PodKeyType& type : kPodKeyTypes) {
    if (type.name != name) continue;
    if (type.bits != 0) return EVP_PKEY_Q_keygen(nullptr, nullptr, type.algorithm, type.bits);
    return EVP_PKEY_Q_keygen(nullptr, nullptr, type.algorithm, type.curve);
  }
  return nullptr;
}

// Returns the output of write(BIO*, arguments...).
std::string written_by(auto write, auto... arguments) {
  const Freed<BIO> bio(BIO_new(BIO_s_mem()), BIO_free_all);
  write(bio.get(), arguments...);
  char* data = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(bio.get(), &data));
  return {data, size};
}

Error pod_key_error(std::string message) {
  ERR_clear_error();
  return Error(Code::kInvalid, std::move(message));
}

}  // namespace

std::vector<std::string> pod_key_types() {
  std::vector<std::string> out(kPodKeyTypes.size());
  std::ranges::transform(kPodKeyTypes, out.begin(), &PodKeyType::name);
  return out;
}

Result<PodKey> make_pod_key(std::string_view type) {
  const Freed<EVP_PKEY> key(generate_pod_key(type), EVP_PKEY_free);
  const Freed<X509_REQ> request(X509_REQ_new(), X509_REQ_free);
  const EVP_MD* digest = type == "ED25519" ? nullptr : EVP_sha256();
  if (!key || X509_REQ_set_pubkey(request.get(), key.get()) != 1 ||
      X509_REQ_sign(request.get(), key.get(), digest) <= 0)
    return pod_key_error("can't create a key of the type " + std::string(type));
  const std::string der = written_by(i2d_X509_REQ_bio, request.get());
  return PodKey{
      written_by(PEM_write_bio_PKCS8PrivateKey, key.get(), nullptr, nullptr, 0, nullptr, nullptr),
      Buffer(der.begin(), der.end())};
}

Result<std::string> requested_key(ByteView request) {
  const unsigned char* end = request.data();
  const Freed<X509_REQ> parsed(d2i_X509_REQ(nullptr, &end, std::ssize(request)), X509_REQ_free);
  if (!parsed || end != request.data() + request.size())
    return pod_key_error("must be a PKCS#10 request in DER");
  EVP_PKEY* key = X509_REQ_get0_pubkey(parsed.get());
  if (key == nullptr || !has_pod_key_type(key))
    return pod_key_error("the key must be Ed25519, P-256, P-384, P-521, RSA-3072 or RSA-4096");
  if (X509_REQ_verify(parsed.get(), key) != 1) return pod_key_error("must be signed with its key");
  return written_by(PEM_write_bio_PUBKEY, key);
}

Status check_certificates(std::string_view pem, bool authorities) {
  std::set<std::string> seen;
  size_t count = 0;
  for (const std::string& block : blocks_of(pem)) {
    const std::string which = "PEM block " + std::to_string(++count);
    // With headers, OpenSSL could prompt for a password.
    if (!block.starts_with("-----BEGIN CERTIFICATE-----") || block.find(':') != std::string::npos)
      return pod_key_error(which + " must be a CERTIFICATE without headers");
    const Freed<BIO> bio(BIO_new_mem_buf(block.c_str(), -1), BIO_free_all);
    const Freed<X509> parsed(PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr), X509_free);
    if (!parsed) return pod_key_error(which + " is malformed");
    if (!authorities) continue;
    if ((X509_get_extension_flags(parsed.get()) & EXFLAG_CA) == 0)
      return pod_key_error(which + " isn't the certificate of a CA");
    if (!seen.insert(written_by(i2d_X509_bio, parsed.get())).second)
      return pod_key_error(which + " repeats an earlier one");
  }
  if (count == 0) return pod_key_error("must contain a certificate in PEM");
  return {};
}

}  // namespace kubus::pki
