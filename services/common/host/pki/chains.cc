// OpenSSL finds issuers by names and key identifiers, tries only one, and takes a certificate with
// its issuer's name for a self-signed one. Go tries each issuer whose signature is valid. So if
// OpenSSL refuses a chain, we search for paths of valid signatures. OpenSSL then checks everything
// else on copies of a path's certificates, which have unambiguous key identifiers.
#include "services/common/host/pki/chains.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>
#include <vector>

namespace kubus::pki {
namespace {

// Bounds the work that a server's certificates can cause, and the length of a path.
constexpr int kMaxSignatureChecks = 100;

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;
using CertificateStack = STACK_OF(X509);

Owned<CertificateStack> own_stack(CertificateStack* stack) {
  return {stack, [](CertificateStack* s) { sk_X509_pop_free(s, X509_free); }};
}

std::vector<X509*> certificates_in(const CertificateStack* stack) {
  std::vector<X509*> out;
  for (int i = 0; i < sk_X509_num(stack); ++i) out.push_back(sk_X509_value(stack, i));
  return out;
}

bool includes_certificate(const std::vector<X509*>& all, const X509* one) {
  return std::ranges::any_of(all, [one](const X509* c) { return X509_cmp(c, one) == 0; });
}

void remove_extension(X509* certificate, int nid) {
  X509_EXTENSION_free(X509_delete_ext(certificate, X509_get_ext_by_NID(certificate, nid, -1)));
}

ASN1_OCTET_STRING* key_id_at(size_t depth) {
  auto byte = static_cast<unsigned char>(depth);
  ASN1_OCTET_STRING* id = ASN1_OCTET_STRING_new();
  if (id != nullptr) ASN1_OCTET_STRING_set(id, &byte, 1);
  return id;
}

// Returns a copy whose key identifier is its depth in the path, and whose issuer's is the next
// depth. Its signature is no longer valid. Returns null for a certificate with malformed
// extensions.
X509* linked_copy(X509* original, size_t depth, bool last) {
  if ((X509_get_extension_flags(original) & EXFLAG_INVALID) != 0) return nullptr;
  Owned<X509> copy(X509_dup(original), X509_free);
  Owned<ASN1_OCTET_STRING> own_id(key_id_at(depth), ASN1_OCTET_STRING_free);
  Owned<AUTHORITY_KEYID> issuer_id(AUTHORITY_KEYID_new(), AUTHORITY_KEYID_free);
  if (!copy || !own_id || !issuer_id) return nullptr;
  issuer_id->keyid = key_id_at(depth + 1);
  auto set = [&](int nid, void* value) {
    return X509_add1_ext_i2d(copy.get(), nid, value, 0, X509V3_ADD_REPLACE) == 1;
  };
  remove_extension(copy.get(), NID_authority_key_identifier);
  if ((X509_get_extension_flags(original) & EXFLAG_XKUSAGE) != 0 &&
      (X509_get_extended_key_usage(original) & XKU_ANYEKU) != 0)
    remove_extension(copy.get(), NID_ext_key_usage);
  bool linked = set(NID_subject_key_identifier, own_id.get()) &&
                (last || set(NID_authority_key_identifier, issuer_id.get()));
  // Encoding and parsing it again drops what OpenSSL has cached.
  return linked && i2d_re_X509_tbs(copy.get(), nullptr) > 0 ? X509_dup(copy.get()) : nullptr;
}

class PathSearch {
 public:
  explicit PathSearch(X509_STORE_CTX* context)
      : context_(context), error_(X509_STORE_CTX_get_error(context)) {}

  bool run() {
    bool found = continue_with(X509_STORE_CTX_get0_cert(context_));
    X509_STORE_CTX_set_error(context_, error_);
    return found;
  }

 private:
  // The store keeps them alive.
  std::vector<X509*> trusted_named(X509_NAME* subject) const {
    return certificates_in(own_stack(X509_STORE_CTX_get1_certs(context_, subject)).get());
  }

  // Returns true if the path can be completed with this certificate as its next one.
  bool continue_with(X509* certificate) {
    path_.push_back(certificate);
    bool trusted =
        includes_certificate(trusted_named(X509_get_subject_name(certificate)), certificate);
    bool found = trusted ? accept_path() : try_issuers_of(certificate);
    path_.pop_back();
    return found;
  }

  bool try_issuers_of(X509* certificate) {
    X509_NAME* name = X509_get_issuer_name(certificate);
    std::vector<X509*> issuers = trusted_named(name);
    for (X509* sent : certificates_in(X509_STORE_CTX_get0_untrusted(context_))) {
      if (X509_NAME_cmp(X509_get_subject_name(sent), name) == 0) issuers.push_back(sent);
    }
    return std::ranges::any_of(issuers, [&](X509* issuer) {
      EVP_PKEY* key = X509_get0_pubkey(issuer);
      return key != nullptr && !includes_certificate(path_, issuer) &&
             ++signature_checks_ <= kMaxSignatureChecks && X509_verify(certificate, key) == 1 &&
             continue_with(issuer);
    });
  }

  bool accept_path() {
    error_ = verify_copies();
    // The context's callback sees each certificate, as usual. It may check the server's name.
    X509_STORE_CTX_set_error(context_, error_);
    for (size_t depth = path_.size(); error_ == X509_V_OK && depth-- > 0;) {
      X509_STORE_CTX_set_error_depth(context_, static_cast<int>(depth));
      X509_STORE_CTX_set_current_cert(context_, path_[depth]);
      if (X509_STORE_CTX_get_verify_cb(context_)(1, context_) == 0) error_ = X509_V_ERR_UNSPECIFIED;
    }
    return error_ == X509_V_OK;
  }

  // Checks all but the signatures. Returns OpenSSL's error.
  int verify_copies() const {
    auto copies = own_stack(sk_X509_new_null());
    X509* copy = nullptr;
    for (size_t depth = 0; depth < path_.size(); ++depth) {
      copy = linked_copy(path_[depth], depth, depth + 1 == path_.size());
      if (copy == nullptr || sk_X509_push(copies.get(), copy) <= 0) {
        X509_free(copy);
        return X509_V_ERR_INVALID_EXTENSION;
      }
    }
    Owned<X509_STORE> anchor(X509_STORE_new(), X509_STORE_free);
    Owned<X509_STORE_CTX> check(X509_STORE_CTX_new(), X509_STORE_CTX_free);
    X509* leaf = sk_X509_value(copies.get(), 0);
    if (!anchor || !check || X509_STORE_add_cert(anchor.get(), copy) != 1 ||
        X509_STORE_CTX_init(check.get(), anchor.get(), leaf, copies.get()) != 1 ||
        X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(check.get()),
                               X509_STORE_CTX_get0_param(context_)) != 1)
      return X509_V_ERR_OUT_OF_MEM;
    X509_STORE_CTX_set_verify_cb(check.get(), [](int good, X509_STORE_CTX* c) -> int {
      return good != 0 || X509_STORE_CTX_get_error(c) == X509_V_ERR_CERT_SIGNATURE_FAILURE;
    });
    if (X509_verify_cert(check.get()) != 1) {
      int error = X509_STORE_CTX_get_error(check.get());
      return error == X509_V_OK ? X509_V_ERR_UNSPECIFIED : error;
    }
    // Only the signatures of this path were checked, so OpenSSL must have taken no other.
    bool same = std::ranges::equal(certificates_in(X509_STORE_CTX_get0_chain(check.get())),
                                   certificates_in(copies.get()));
    return same ? X509_V_OK : X509_V_ERR_UNSPECIFIED;
  }

  X509_STORE_CTX* context_;
  int error_;                // of the last complete path, or else OpenSSL's own
  std::vector<X509*> path_;  // from the server's certificate on; each is signed by the next
  int signature_checks_ = 0;
};

}  // namespace

int verify_with_bundle(X509_STORE_CTX* context, void*) {
  X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN);
  if (X509_verify_cert(context) == 1) return 1;
  // A bundle can mark a certificate as distrusted, which copies lose.
  if (X509_STORE_CTX_get_error(context) == X509_V_ERR_CERT_REJECTED) return 0;
  bool valid = PathSearch(context).run();
  ERR_clear_error();  // failed signatures would hide the handshake's own error
  return valid ? 1 : 0;
}

}  // namespace kubus::pki
