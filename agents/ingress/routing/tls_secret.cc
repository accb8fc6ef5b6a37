#include "agents/ingress/routing/tls_secret.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>

#include "schemas/core/v1/config_generated.h"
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

// A key with a password has none here.
int no_password(char*, int, int, void*) {
  return 0;
}

std::string last_error() {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return reason ? reason : "it is empty";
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
  char* data = nullptr;
  long size = BIO_get_mem_data(out.get(), &data);
  return std::string(data, static_cast<size_t>(size));
}

}  // namespace

TlsSecret read_tls_secret(const Object& secret) {
  std::string chain, key;
  const auto* data = secret.as<core::v1::Secret>()->data();
  for (size_t i = 0; data && i < data->size(); ++i) {
    const auto* entry = data->Get(static_cast<unsigned>(i));
    std::string_view name = text_of(entry->key());
    std::string* to = name == "tls.crt" ? &chain : name == "tls.key" ? &key : nullptr;
    if (to && entry->value()) to->assign(entry->value()->begin(), entry->value()->end());
  }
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

}  // namespace kubus::ingress
