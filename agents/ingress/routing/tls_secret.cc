#include "agents/ingress/routing/tls_secret.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>

#include "schemas/core/v1/config_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "schemas/lib/validation/validation.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/requests/refusals.h"

namespace kubus::ingress {
namespace {

template <auto F>
struct Release {
  template <class T>
  void operator()(T* p) const {
    F(p);
  }
};
using SslContext = std::unique_ptr<SSL_CTX, Release<SSL_CTX_free>>;
using PemReader = std::unique_ptr<BIO, Release<BIO_free_all>>;
using X509Certificate = std::unique_ptr<X509, Release<X509_free>>;
using PrivateKey = std::unique_ptr<EVP_PKEY, Release<EVP_PKEY_free>>;

PemReader reader_of(const std::string& text) {
  return PemReader(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

std::string written_to(const PemReader& out) {
  char* data = nullptr;
  long size = BIO_get_mem_data(out.get(), &data);
  return std::string(data, data + size);
}

// A key with a password has none here.
int no_password(char*, int, int, void*) {
  return 0;
}

std::string last_error() {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return reason ? reason : "it is empty";
}

// haproxy loads other curves too, but clients don't offer them. As the default of a port, such a
// certificate would fail the handshakes of other sites.
bool has_unusual_curve(const EVP_PKEY* key) {
  if (EVP_PKEY_get_base_id(key) != EVP_PKEY_EC) return false;
  char name[64] = "";
  EVP_PKEY_get_group_name(key, name, sizeof name, nullptr);
  const std::string_view curve = name;
  return curve != SN_X9_62_prime256v1 && curve != SN_secp384r1 && curve != SN_secp521r1;
}

// Returns what is wrong; "": nothing.
std::string check(const std::string& chain, const std::string& key) {
  SslContext context(SSL_CTX_new(TLS_server_method()));
  PemReader reader = reader_of(chain);
  X509Certificate first(PEM_read_bio_X509_AUX(reader.get(), nullptr, no_password, nullptr));
  if (!first || SSL_CTX_use_certificate(context.get(), first.get()) != 1)
    return "tls.crt: " + last_error();
  while (X509* next = PEM_read_bio_X509(reader.get(), nullptr, no_password, nullptr)) {
    if (SSL_CTX_add0_chain_cert(context.get(), next) == 1) continue;
    X509_free(next);
    return "tls.crt: " + last_error();
  }
  ERR_clear_error();  // the end of the text
  PrivateKey own(PEM_read_bio_PrivateKey(reader_of(key).get(), nullptr, no_password, nullptr));
  if (!own || SSL_CTX_use_PrivateKey(context.get(), own.get()) != 1)
    return "tls.key: " + last_error();
  if (has_unusual_curve(own.get())) return "tls.key: its curve must be P-256, P-384 or P-521";
  // A context has a place for each type of key, and compares only what is in the same place.
  if (X509_check_private_key(first.get(), own.get()) == 1) return "";
  return "tls.key doesn't belong to tls.crt: " + last_error();
}

// Returns the DNS names and the common name, as far as they are hosts or wildcards.
std::vector<std::string> hosts_named_by(const X509* certificate) {
  std::vector<std::string> out;
  auto add = [&](const ASN1_STRING* text) {
    std::string name = to_lower({reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                                 static_cast<size_t>(ASN1_STRING_length(text))});
    if (validation::check_dns1123_subdomain(name.substr(name.starts_with("*.") ? 2 : 0)).empty())
      out.push_back(std::move(name));
  };
  std::unique_ptr<GENERAL_NAMES, Release<GENERAL_NAMES_free>> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_DNS) add(name->d.dNSName);
  }
  const X509_NAME* subject = X509_get_subject_name(certificate);
  for (int i = -1; (i = X509_NAME_get_index_by_NID(subject, NID_commonName, i)) >= 0;)
    add(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, i)));
  return out;
}

// Writes only what was checked: other parts of the texts could be malformed.
std::string pem_of(const std::string& chain, const std::string& key) {
  PemReader out(BIO_new(BIO_s_mem())), reader = reader_of(chain);
  while (auto next =
             X509Certificate(PEM_read_bio_X509(reader.get(), nullptr, no_password, nullptr)))
    PEM_write_bio_X509(out.get(), next.get());
  ERR_clear_error();
  PrivateKey own(PEM_read_bio_PrivateKey(reader_of(key).get(), nullptr, no_password, nullptr));
  PEM_write_bio_PrivateKey(out.get(), own.get(), nullptr, nullptr, 0, nullptr, nullptr);
  return written_to(out);
}

// Returns the blocks of one type, newly written; "": there is none, or one is malformed.
template <auto Read, auto Write, auto Free>
std::string rewritten_blocks(const std::string& text) {
  PemReader out(BIO_new(BIO_s_mem())), reader = reader_of(text);
  while (auto* next = Read(reader.get(), nullptr, no_password, nullptr)) {
    Write(out.get(), next);
    Free(next);
  }
  const bool is_complete = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  ERR_clear_error();
  return is_complete ? written_to(out) : "";
}

// Returns the value in a Secret or ConfigMap; "": it has none.
std::string data_under(const Object& object, std::string_view key) {
  auto find = [&](const auto* entries) {
    const auto* entry = entry_with_key(entries, key);
    if (!entry || !entry->value()) return std::string();
    return std::string(entry->value()->begin(), entry->value()->end());
  };
  if (object.kind().builtin_resource() == "secrets")
    return find(object.as<core::v1::Secret>()->data());
  const auto* map = object.as<core::v1::ConfigMap>();
  return find(map->data()) + find(map->binary_data());  // a key is in only one of them
}

}  // namespace

TlsSecret read_tls_secret(const Object& secret) {
  const std::string chain = data_under(secret, "tls.crt"), key = data_under(secret, "tls.key");
  std::string wrong = check(chain, key);
  if (!wrong.empty())
    return {"", "InvalidCertificate",
            kubus::requests::kAboutSecret + namespaced_name(secret) + ": " + wrong};
  X509Certificate first(
      PEM_read_bio_X509_AUX(reader_of(chain).get(), nullptr, no_password, nullptr));
  return {.pem = pem_of(chain, key),
          .reason = "",
          .hosts = hosts_named_by(first.get()),
          .key_type = EVP_PKEY_get_base_id(X509_get0_pubkey(first.get()))};
}

bool is_valid_for(const std::string& pem, const std::string& host, int64_t now) {
  const X509Certificate first(
      PEM_read_bio_X509(reader_of(pem).get(), nullptr, no_password, nullptr));
  ERR_clear_error();
  return first && X509_check_host(first.get(), host.data(), host.size(), 0, nullptr) == 1 &&
         ASN1_TIME_cmp_time_t(X509_get0_notBefore(first.get()), now) <= 0 &&
         ASN1_TIME_cmp_time_t(X509_get0_notAfter(first.get()), now) >= 0;
}

Result<std::string> read_authority(const Object& object) {
  std::string certificates = rewritten_blocks<PEM_read_bio_X509, PEM_write_bio_X509, X509_free>(
      data_under(object, "ca.crt"));
  if (certificates.empty()) return Error(Code::kInvalid, "ca.crt must contain certificates as PEM");
  const std::string given = data_under(object, "ca.crl");
  if (given.empty()) return certificates;
  const std::string lists =
      rewritten_blocks<PEM_read_bio_X509_CRL, PEM_write_bio_X509_CRL, X509_CRL_free>(given);
  if (lists.empty()) return Error(Code::kInvalid, "ca.crl must contain revocation lists as PEM");
  return certificates + lists;
}

}  // namespace kubus::ingress
