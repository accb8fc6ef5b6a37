#include "services/gateway/api/impersonation.h"

#include "schemas/lib/token/certificate.h"
#include "services/common/kinds/credentials/logins.h"

namespace kubus::gateway {
namespace {

constexpr std::string_view kPrefix = "impersonate-", kExtra = "impersonate-extra-",
                           kAccount = "system:serviceaccount:";

// Keys can have characters that header names can't: they are percent-encoded.
Result<std::string> extra_key(std::string_view header) {
  HttpRequest decoded;
  if (!parse_target("/" + std::string(header.substr(kExtra.size())), &decoded))
    return Error(Code::kBadRequest, "the header " + std::string(header) + " is malformed");
  return decoded.path.substr(1);
}

// Only authentication sets these. Proxies pass on all extras of their users, so they are no error.
bool describes_credential(std::string_view key, std::string_view value) {
  return key == token::kCertificateExtra || key == logins::kIssuerExtra ||
         key == logins::kTimeExtra ||
         (key == token::kCredentialIdExtra && value.starts_with(token::kFingerprintPrefix));
}

}  // namespace

Result<std::optional<Peer>> impersonated(const HttpRequest& request) {
  Peer out;
  auto header = request.headers.lower_bound(kPrefix);
  bool any = header != request.headers.end() && header->first.starts_with(kPrefix);
  if (!any) return std::optional<Peer>();
  for (; header != request.headers.end() && header->first.starts_with(kPrefix); ++header) {
    const auto& [name, value] = *header;
    if (name == "impersonate-user") out.user = value;
    if (name == "impersonate-group") out.groups.push_back(value);
    if (name == "impersonate-uid") out.uid = value;
    if (!name.starts_with(kExtra)) continue;
    auto key = extra_key(name);
    if (!key) return key.error();
    if (!describes_credential(*key, value)) out.extra[*key].push_back(value);
  }
  if (out.user.empty())
    return Error(Code::kBadRequest, "Impersonate-User is needed to impersonate somebody");
  if (out.groups.empty() && out.user.starts_with(kAccount)) {
    std::string ns = out.user.substr(kAccount.size());
    out.groups = {"system:serviceaccounts", "system:serviceaccounts:" + ns.substr(0, ns.find(':'))};
  }
  return std::optional(std::move(out));
}

}  // namespace kubus::gateway
