#include "services/common/host/pki/identify.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <memory>

#include "schemas/lib/base/hex.h"

namespace kubus::pki {
namespace {

template <class T>
using Held = std::unique_ptr<T, void (*)(T*)>;

// A serial number is this mark, the time in big-endian order, and random bytes.
constexpr std::array<uint8_t, 5> kSerialMark{'k', 'u', 'b', 'u', 's'};
constexpr size_t kSerialTimeEnd = kSerialMark.size() + 5, kSerialBytes = 20;

int64_t issue_time(X509* certificate) {
  const ASN1_INTEGER* serial = X509_get0_serialNumber(certificate);
  const uint8_t* bytes = ASN1_STRING_get0_data(serial);
  if (ASN1_STRING_length(serial) == int{kSerialBytes} &&
      std::equal(kSerialMark.begin(), kSerialMark.end(), bytes)) {
    int64_t time = 0;
    for (size_t i = kSerialMark.size(); i < kSerialTimeEnd; ++i) time = time << 8 | bytes[i];
    return time;
  }
  tm start{};
  return ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &start) == 1 ? ::timegm(&start) : 0;
}

// Returns the result of one of OpenSSL's functions i2d_…; nothing if it fails.
template <class T>
Buffer der_of(int (*encode)(const T*, unsigned char**), const T* value) {
  unsigned char* bytes = nullptr;
  int size = encode(value, &bytes);
  Buffer out(bytes, bytes + std::max(size, 0));
  OPENSSL_free(bytes);
  return out;
}

std::string digest_text(const Buffer& bytes) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  SHA256(bytes.data(), bytes.size(), digest);
  return bytes.empty() ? "" : to_hex(digest);
}

// Returns the order of the signer's curve. A resumed session has no chain that could name it, but
// the orders differ so much that the size of the numbers does.
const BIGNUM* curve_order(const BIGNUM* r, const BIGNUM* s) {
  static const std::array kCurves{EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1),
                                  EC_GROUP_new_by_curve_name(NID_secp384r1),
                                  EC_GROUP_new_by_curve_name(NID_secp521r1)};
  for (const EC_GROUP* curve : kCurves) {
    const BIGNUM* order = curve != nullptr ? EC_GROUP_get0_order(curve) : nullptr;
    if (order != nullptr && BN_cmp(r, order) < 0 && BN_cmp(s, order) < 0) return order;
  }
  return nullptr;
}

void append_der(int tag, const Buffer& content, Buffer* out) {
  int size = static_cast<int>(content.size()), constructed = tag == V_ASN1_SEQUENCE ? 1 : 0;
  std::array<unsigned char, 8> header{};
  unsigned char* end = header.data();
  ASN1_put_object(&end, constructed, size, tag, V_ASN1_UNIVERSAL);
  out->insert(out->end(), header.data(), end);
  out->insert(out->end(), content.begin(), content.end());
}

// Returns the certificate with the other valid form of its ECDSA signature; nothing if it has none.
// It joins bytes, because decoding a copy would take longer than the handshake's signature.
Buffer twin_der(X509* certificate, const Buffer& der) {
  const ASN1_BIT_STRING* bits = nullptr;
  X509_get0_signature(&bits, nullptr, certificate);
  const unsigned char* at = ASN1_STRING_get0_data(bits);
  Held<ECDSA_SIG> signature(d2i_ECDSA_SIG(nullptr, &at, ASN1_STRING_length(bits)), ECDSA_SIG_free);
  if (!signature) return {};
  const BIGNUM *r = ECDSA_SIG_get0_r(signature.get()), *s = ECDSA_SIG_get0_s(signature.get());
  const BIGNUM* order = curve_order(r, s);
  Held<BIGNUM> same(BN_dup(r), BN_free), other(BN_new(), BN_free);
  if (order == nullptr || !same || !other || BN_sub(other.get(), order, s) != 1) return {};
  ECDSA_SIG_set0(signature.get(), same.release(), other.release());
  Buffer flipped = der_of<ECDSA_SIG>(i2d_ECDSA_SIG, signature.get());
  flipped.insert(flipped.begin(), 0);  // the number of unused bits

  at = der.data();
  long length = 0;
  int tag = 0, tag_class = 0;
  ASN1_get_object(&at, &length, &tag, &tag_class, static_cast<long>(der.size()));
  long signed_part =
      length - static_cast<long>(der_of<ASN1_BIT_STRING>(i2d_ASN1_BIT_STRING, bits).size());
  if (signed_part <= 0) return {};
  Buffer content(at, at + signed_part), out;
  append_der(V_ASN1_BIT_STRING, flipped, &content);
  append_der(V_ASN1_SEQUENCE, content, &out);
  return out;
}

std::string last_common_name(X509* certificate) {
  X509_NAME* name = X509_get_subject_name(certificate);
  int last = -1;
  for (int i = -1; (i = X509_NAME_get_index_by_NID(name, NID_commonName, i)) >= 0;) last = i;
  if (last < 0) return "";
  unsigned char* text = nullptr;
  int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, last)));
  std::string out(text, text + std::max(size, 0));
  OPENSSL_free(text);
  return out;
}

}  // namespace

void set_serial(X509* certificate, int64_t issued) {
  std::array<uint8_t, kSerialBytes> bytes{};
  RAND_bytes(bytes.data(), int{kSerialBytes});
  std::ranges::copy(kSerialMark, bytes.begin());
  issued = std::max<int64_t>(issued, 0);
  for (size_t i = kSerialTimeEnd; i-- > kSerialMark.size(); issued >>= 8)
    bytes[i] = static_cast<uint8_t>(issued);
  Held<BIGNUM> number(BN_bin2bn(bytes.data(), int{kSerialBytes}, nullptr), BN_free);
  BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(certificate));
}

// OpenSSL keeps the signed part as it was received, and encodes the rest again. So no freedom of
// the encoding changes the fingerprint.
std::optional<token::Certificate> identify(X509* certificate) {
  Buffer der = der_of<X509>(i2d_X509, certificate);
  Buffer key = der_of<X509_PUBKEY>(i2d_X509_PUBKEY, X509_get_X509_PUBKEY(certificate));
  std::optional<token::Certificate> out;
  if (!der.empty() && !key.empty()) {
    out = token::Certificate{last_common_name(certificate), digest_text(der),
                             digest_text(twin_der(certificate, der)), digest_text(key),
                             issue_time(certificate)};
  }
  ERR_clear_error();
  return out;
}

std::optional<token::Certificate> identify(const std::string& pem) {
  Held<BIO> text(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free_all);
  Held<X509> certificate(PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr), X509_free);
  ERR_clear_error();
  return certificate ? identify(certificate.get()) : std::nullopt;
}

}  // namespace kubus::pki
