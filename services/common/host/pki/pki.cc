#include "services/common/host/pki/pki.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <memory>

#include "schemas/lib/base/ip.h"
#include "services/common/host/pki/identify.h"

namespace kubus::pki {
namespace {

template <auto F>
struct Free {
  template <class T>
  void operator()(T* p) const {
    F(p);
  }
};
using Key = std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>>;
using Certificate = std::unique_ptr<X509, Free<X509_free>>;
using Bio = std::unique_ptr<BIO, Free<BIO_free_all>>;

Error openssl_error(const std::string& what) {
  char text[160] = "no detail";
  if (unsigned long e = ERR_get_error()) ERR_error_string_n(e, text, sizeof text);
  ERR_clear_error();
  return Error(Code::kInternal, what + ": " + text);
}

std::string text_of(BIO* bio) {
  char* data = nullptr;
  long size = BIO_get_mem_data(bio, &data);
  return std::string(data, static_cast<size_t>(size));
}

std::string pem_of(X509* certificate) {
  Bio bio(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(bio.get(), certificate);
  return text_of(bio.get());
}

std::string pem_of(EVP_PKEY* key) {
  Bio bio(BIO_new(BIO_s_mem()));
  PEM_write_bio_PKCS8PrivateKey(bio.get(), key, nullptr, nullptr, 0, nullptr, nullptr);
  return text_of(bio.get());
}

bool add_extension(X509* certificate, X509* issuer, int nid, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  std::unique_ptr<X509_EXTENSION, Free<X509_EXTENSION_free>> extension(
      X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str()));
  return extension && X509_add_ext(certificate, extension.get(), -1) == 1;
}

void add_name(X509_NAME* name, const char* field, const std::string& value) {
  // With MBSTRING_UTF8, OpenSSL refuses more than 64 characters. Names of nodes can be longer.
  X509_NAME_add_entry_by_txt(name, field, V_ASN1_UTF8STRING,
                             reinterpret_cast<const unsigned char*>(value.data()),
                             static_cast<int>(value.size()), -1, 0);
}

void set_serial_and_start(X509* certificate, int64_t now) {
  set_serial(certificate, now);
  constexpr int64_t kClockSlack = 3600;  // other machines' clocks may be behind
  ASN1_TIME_set(X509_getm_notBefore(certificate), now - kClockSlack);
}

// A certificate with serial, validity, subject and key set; not yet signed.
Certificate blank(const std::string& common_name, const std::vector<std::string>& organizations,
                  int64_t now, int days, EVP_PKEY* key) {
  Certificate certificate(X509_new());
  X509_set_version(certificate.get(), 2);
  set_serial_and_start(certificate.get(), now);
  ASN1_TIME_set(X509_getm_notAfter(certificate.get()), now + int64_t{days} * 86400);
  X509_NAME* name = X509_get_subject_name(certificate.get());
  for (const std::string& o : organizations) add_name(name, "O", o);
  if (!common_name.empty()) add_name(name, "CN", common_name);
  X509_set_pubkey(certificate.get(), key);
  return certificate;
}

// A certificate is useless after its authority's end.
void limit_to(X509* ca, X509* certificate) {
  if (ASN1_TIME_compare(X509_get0_notAfter(certificate), X509_get0_notAfter(ca)) > 0)
    X509_set1_notAfter(certificate, X509_get0_notAfter(ca));
}

std::string alternative_names(const CertificateRequest& request) {
  std::string out;
  for (const std::string& d : request.dns_names) out += (out.empty() ? "DNS:" : ",DNS:") + d;
  for (const std::string& ip : request.ip_addresses) out += (out.empty() ? "IP:" : ",IP:") + ip;
  return out;
}

Certificate parse_certificate(const std::string& pem) {
  Bio bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  return Certificate(PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr));
}

Key parse_key(const std::string& pem) {
  Bio bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  return Key(PEM_read_bio_PrivateKey(bio.get(), nullptr, nullptr, nullptr));
}

using Request = std::unique_ptr<X509_REQ, Free<X509_REQ_free>>;
void free_extensions(STACK_OF(X509_EXTENSION) * list) {
  sk_X509_EXTENSION_pop_free(list, X509_EXTENSION_free);
}
using Extensions = std::unique_ptr<STACK_OF(X509_EXTENSION), Free<free_extensions>>;
using Names = std::unique_ptr<GENERAL_NAMES, Free<GENERAL_NAMES_free>>;

Request parse_request(const std::string& pem) {
  Bio bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  Request request(PEM_read_bio_X509_REQ(bio.get(), nullptr, nullptr, nullptr));
  ERR_clear_error();
  return request;
}

std::vector<std::string> entries(X509_NAME* name, int nid) {
  std::vector<std::string> out;
  for (int i = -1; (i = X509_NAME_get_index_by_NID(name, nid, i)) >= 0;) {
    unsigned char* text = nullptr;
    int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, i)));
    if (size < 0) continue;
    out.emplace_back(reinterpret_cast<char*>(text), static_cast<size_t>(size));
    OPENSSL_free(text);
  }
  return out;
}

std::string host_in(const GENERAL_NAME& name) {
  const auto* value = static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(&name, nullptr));
  const unsigned char* bytes = ASN1_STRING_get0_data(value);
  const auto size = static_cast<size_t>(ASN1_STRING_length(value));
  if (name.type == GEN_IPADD) return ip::text_of(ip::from_bytes(bytes, size));
  return std::string(bytes, bytes + size);
}

// Copies the alternative names of a request.
bool copy_names(const Request& from, X509* to) {
  Extensions all(X509_REQ_get_extensions(from.get()));
  int at = all ? X509v3_get_ext_by_NID(all.get(), NID_subject_alt_name, -1) : -1;
  return at < 0 || X509_add_ext(to, X509v3_get_ext(all.get(), at), -1) == 1;
}

// Signs a certificate for a key.
Result<std::string> certify_key(const KeyPair& authority, EVP_PKEY* key,
                                const CertificateRequest& request) {
  Certificate ca = parse_certificate(authority.certificate_pem);
  Key ca_key = parse_key(authority.key_pem);
  if (!ca || !ca_key) return openssl_error("the cluster's CA is unreadable");
  Certificate certificate = blank(request.common_name, request.organizations,
                                  request.now_unix_seconds, request.days, key);
  if (request.issued_after >= request.now_unix_seconds)
    set_serial(certificate.get(), request.issued_after + 1);
  X509_set_issuer_name(certificate.get(), X509_get_subject_name(ca.get()));
  limit_to(ca.get(), certificate.get());
  std::string names = alternative_names(request);
  std::string usage = request.server ? "serverAuth" : "clientAuth";
  if (request.server && request.client) usage += ",clientAuth";
  bool extended =
      add_extension(certificate.get(), ca.get(), NID_basic_constraints, "critical,CA:FALSE") &&
      add_extension(certificate.get(), ca.get(), NID_key_usage, "critical,digitalSignature") &&
      add_extension(certificate.get(), ca.get(), NID_ext_key_usage, usage) &&
      add_extension(certificate.get(), ca.get(), NID_authority_key_identifier, "keyid") &&
      (names.empty() || add_extension(certificate.get(), ca.get(), NID_subject_alt_name, names));
  if (!extended || X509_sign(certificate.get(), ca_key.get(), EVP_sha256()) == 0)
    return openssl_error("cannot issue a certificate for " + request.common_name);
  return pem_of(certificate.get());
}

}  // namespace

Result<KeyPair> make_authority(const std::string& common_name, int64_t now) {
  Key key(EVP_EC_gen("P-256"));
  if (!key) return openssl_error("cannot create a key for the cluster's CA");
  return renew_authority(common_name, now, pem_of(key.get()));
}

Result<KeyPair> renew_authority(const std::string& common_name, int64_t now,
                                const std::string& key_pem) {
  Key key = parse_key(key_pem);
  if (!key) return openssl_error("the key of the cluster's CA is unreadable");
  constexpr int kTenYears = 3650;
  Certificate certificate = blank(common_name, {}, now, kTenYears, key.get());
  X509_set_issuer_name(certificate.get(), X509_get_subject_name(certificate.get()));
  if (!add_extension(certificate.get(), certificate.get(), NID_basic_constraints,
                     "critical,CA:TRUE") ||
      !add_extension(certificate.get(), certificate.get(), NID_key_usage,
                     "critical,digitalSignature,keyCertSign,cRLSign") ||
      !add_extension(certificate.get(), certificate.get(), NID_subject_key_identifier, "hash") ||
      X509_sign(certificate.get(), key.get(), EVP_sha256()) == 0) {
    return openssl_error("cannot sign the cluster's CA certificate");
  }
  return KeyPair{pem_of(certificate.get()), pem_of(key.get())};
}

Result<std::string> derive_key(const std::string& secret, const std::string& purpose) {
  // An ECPrivateKey of RFC 5915: the version, 32 bytes from kNumberAt on, and the curve.
  constexpr size_t kNumberAt = 7, kCurveAt = 39;
  constexpr std::array<unsigned char, 12> kCurve{0xa0, 0x0a, 0x06, 0x08, 0x2a, 0x86,
                                                 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07};
  std::array<unsigned char, kCurveAt + kCurve.size()> der{0x30, 0x31, 0x02, 0x01, 0x01, 0x04, 0x20};
  std::ranges::copy(kCurve, der.begin() + kCurveAt);
  bool derived = HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
                      reinterpret_cast<const unsigned char*>(purpose.data()), purpose.size(),
                      &der[kNumberAt], nullptr) != nullptr;
  der[kNumberAt] &= 0x7f;  // keeps the number below the curve's order
  const unsigned char* at = der.data();
  Key key(derived ? d2i_PrivateKey(EVP_PKEY_EC, nullptr, &at, der.size()) : nullptr);
  if (!key) return openssl_error("cannot derive the key " + purpose);
  return pem_of(key.get());
}

Result<KeyPair> issue(const KeyPair& authority, const CertificateRequest& request) {
  Key key(EVP_EC_gen("P-256"));
  if (!key) return openssl_error("cannot create a key for " + request.common_name);
  auto certificate = certify_key(authority, key.get(), request);
  if (!certificate) return certificate.error();
  return KeyPair{*std::move(certificate), pem_of(key.get())};
}

Result<KeyPair> make_request(const std::string& common_name) {
  Key key(EVP_EC_gen("P-256"));
  if (!key) return openssl_error("cannot create a key for " + common_name);
  Request request(X509_REQ_new());
  add_name(X509_REQ_get_subject_name(request.get()), "CN", common_name);
  X509_REQ_set_pubkey(request.get(), key.get());
  if (X509_REQ_sign(request.get(), key.get(), EVP_sha256()) == 0)
    return openssl_error("cannot sign a request for " + common_name);
  Bio bio(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509_REQ(bio.get(), request.get());
  return KeyPair{text_of(bio.get()), pem_of(key.get())};
}

Result<std::string> certify(const KeyPair& authority, const std::string& request_pem,
                            const CertificateRequest& names) {
  if (auto read = read_request(request_pem); !read) return read.error();
  Request request = parse_request(request_pem);
  return certify_key(authority, X509_REQ_get0_pubkey(request.get()), names);
}

int64_t end_of(const std::string& certificate_pem) {
  Certificate c = parse_certificate(certificate_pem);
  tm end{};
  return c && ASN1_TIME_to_tm(X509_get0_notAfter(c.get()), &end) == 1 ? ::timegm(&end) : 0;
}

int64_t start_of(const std::string& certificate_pem) {
  Certificate c = parse_certificate(certificate_pem);
  tm start{};
  return c && ASN1_TIME_to_tm(X509_get0_notBefore(c.get()), &start) == 1 ? ::timegm(&start) : 0;
}

Result<std::string> backdate(const std::string& certificate_pem,
                             const std::string& authority_key_pem, int64_t now) {
  Certificate c = parse_certificate(certificate_pem);
  Key key = parse_key(authority_key_pem);
  if (!c || !key) return openssl_error("a certificate or the key of its CA is unreadable");
  set_serial_and_start(c.get(), now);
  if (X509_sign(c.get(), key.get(), EVP_sha256()) == 0)
    return openssl_error("cannot sign a certificate again");
  return pem_of(c.get());
}

bool names_issuer(const std::string& certificate_pem, const std::string& authority_pem) {
  Certificate c = parse_certificate(certificate_pem), ca = parse_certificate(authority_pem);
  return c && ca &&
         X509_NAME_cmp(X509_get_issuer_name(c.get()), X509_get_subject_name(ca.get())) == 0;
}

bool is_signed_by(const std::string& certificate_pem, const std::string& authority_pem) {
  Certificate c = parse_certificate(certificate_pem), ca = parse_certificate(authority_pem);
  bool genuine = c && ca && X509_verify(c.get(), X509_get0_pubkey(ca.get())) == 1;
  ERR_clear_error();
  return genuine;
}

bool covers(const std::string& certificate_pem, const CertificateRequest& request) {
  Certificate c = parse_certificate(certificate_pem);
  if (!c) return false;
  auto named = [&](const std::string& d) {
    return X509_check_host(c.get(), d.data(), d.size(), 0, nullptr) == 1;
  };
  auto located = [&](const std::string& ip) {
    return X509_check_ip_asc(c.get(), ip.c_str(), 0) == 1;
  };
  return std::all_of(request.dns_names.begin(), request.dns_names.end(), named) &&
         std::all_of(request.ip_addresses.begin(), request.ip_addresses.end(), located);
}

std::string common_name_of(const std::string& certificate_pem) {
  Certificate c = parse_certificate(certificate_pem);
  if (!c) return "";
  std::vector<std::string> names = entries(X509_get_subject_name(c.get()), NID_commonName);
  return names.empty() ? "" : names.back();
}

size_t count_alternative_names(const std::string& certificate_pem) {
  Certificate c = parse_certificate(certificate_pem);
  Names names(static_cast<GENERAL_NAMES*>(
      c ? X509_get_ext_d2i(c.get(), NID_subject_alt_name, nullptr, nullptr) : nullptr));
  return names ? static_cast<size_t>(sk_GENERAL_NAME_num(names.get())) : 0;
}

Result<KeyPair> make_signing_key() {
  Key key(EVP_EC_gen("P-256"));
  if (!key) return openssl_error("cannot create a key for tokens");
  std::string key_pem = pem_of(key.get());
  return KeyPair{*public_key_of(key_pem), key_pem};
}

Result<std::string> public_key_of(const std::string& key_pem) {
  Key key = parse_key(key_pem);
  ERR_clear_error();
  if (!key) return Error(Code::kInvalid, "not a private key in PEM format");
  Bio bio(BIO_new(BIO_s_mem()));
  PEM_write_bio_PUBKEY(bio.get(), key.get());
  return text_of(bio.get());
}

std::string with_algorithm_label(const std::string& key_pem) {
  Key key = parse_key(key_pem);
  Bio bio(BIO_new(BIO_s_mem()));
  bool written = key && PEM_write_bio_PrivateKey_traditional(bio.get(), key.get(), nullptr, nullptr,
                                                             0, nullptr, nullptr) == 1;
  ERR_clear_error();
  return written ? text_of(bio.get()) : key_pem;
}

Result<SigningRequest> read_request(const std::string& pem) {
  Request request = parse_request(pem);
  if (!request) return Error(Code::kInvalid, "is no PEM block of type CERTIFICATE REQUEST");
  EVP_PKEY* key = X509_REQ_get0_pubkey(request.get());
  bool genuine = key != nullptr && X509_REQ_verify(request.get(), key) == 1;
  ERR_clear_error();
  if (!genuine) return Error(Code::kInvalid, "is not signed with its own key");
  X509_NAME* subject = X509_REQ_get_subject_name(request.get());
  SigningRequest out;
  std::vector<std::string> names = entries(subject, NID_commonName);
  if (!names.empty()) out.common_name = names.back();
  out.organizations = entries(subject, NID_organizationName);
  Extensions all(X509_REQ_get_extensions(request.get()));
  Names others(static_cast<GENERAL_NAMES*>(
      all ? X509V3_get_d2i(all.get(), NID_subject_alt_name, nullptr, nullptr) : nullptr));
  for (int i = 0; others && i < sk_GENERAL_NAME_num(others.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(others.get(), i);
    int type = name->type;
    if (type == GEN_DNS || type == GEN_IPADD) out.hosts.push_back(host_in(*name));
    ++(type == GEN_DNS ? out.dns_names : type == GEN_IPADD ? out.ip_addresses : out.other_names);
  }
  return out;
}

Result<std::string> sign_request(const KeyPair& authority, const std::string& request_pem,
                                 const SigningOptions& options) {
  Certificate ca = parse_certificate(authority.certificate_pem);
  Key ca_key = parse_key(authority.key_pem);
  if (!ca || !ca_key) return openssl_error("the cluster's CA is unreadable");
  Request request = parse_request(request_pem);
  if (!request) return Error(Code::kInvalid, "the request is malformed");
  Certificate certificate =
      blank("", {}, options.now_unix_seconds, 0, X509_REQ_get0_pubkey(request.get()));
  X509_set_subject_name(certificate.get(), X509_REQ_get_subject_name(request.get()));
  X509_set_issuer_name(certificate.get(), X509_get_subject_name(ca.get()));
  ASN1_TIME_set(X509_getm_notAfter(certificate.get()), options.now_unix_seconds + options.seconds);
  limit_to(ca.get(), certificate.get());
  bool extended =
      add_extension(certificate.get(), ca.get(), NID_basic_constraints, "critical,CA:FALSE") &&
      add_extension(certificate.get(), ca.get(), NID_key_usage, "critical," + options.key_usage) &&
      add_extension(certificate.get(), ca.get(), NID_ext_key_usage, options.extended_key_usage) &&
      add_extension(certificate.get(), ca.get(), NID_authority_key_identifier, "keyid") &&
      copy_names(request, certificate.get());
  if (!extended || X509_sign(certificate.get(), ca_key.get(), EVP_sha256()) == 0)
    return openssl_error("cannot sign the certificate");
  return pem_of(certificate.get());
}

}  // namespace kubus::pki
