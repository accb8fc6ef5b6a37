// Fills Secrets of the type kubernetes.io/service-account-token.
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/account.h"
#include "schemas/lib/token/token.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/write/stages.h"

namespace kubus::store {
namespace {

// The token ends with its Secret or its account, not with time.
constexpr int64_t kSecretTokenSeconds = int64_t{100} * 365 * 24 * 3600;

// Whether the Secret has no token, or one of another Secret, as a restored manifest has.
bool needs_token(const Scope& s, const json::object& secret, int64_t now) {
  auto text = codec::from_base64(kinds::text_in(kinds::object_in(secret, "data"), "token"));
  if (!text || text->empty()) return true;
  if (s.env.verifier == nullptr) return false;
  auto claims = s.env.verifier->verify(as_text(*text), now);
  if (!claims) return false;
  auto known = token::read_account(*claims);
  return known && !known->secret.empty() &&
         known->secret_uid != kinds::text_in(kinds::object_in(secret, "metadata"), "uid");
}

// Returns the Secret's own token if the key that has signed it is being replaced; else "".
std::string retired_token(const Scope& s, const json::object& secret, const Object& account,
                          int64_t now) {
  auto text = codec::from_base64(kinds::text_in(kinds::object_in(secret, "data"), "token"));
  if (!text || s.env.verifier == nullptr || !s.env.verifier->is_of_retired_key(as_text(*text)))
    return "";
  auto claims = s.env.verifier->verify(as_text(*text), now);
  if (!claims) return "";
  auto known = token::read_account(*claims);
  bool own = known && !known->secret.empty() && known->account_uid == account.uid();
  return own ? std::string(as_text(*text)) : "";
}

Result<std::string> new_token(const Scope& s, const Draft& draft, const Object& account,
                              int64_t now) {
  json::object about{
      {"namespace", draft.ns},
      {"serviceaccount", {{"name", account.name()}, {"uid", account.uid()}}},
      {"secret", {{"name", draft.name}, {"uid", draft.before.object(*draft.kind).uid()}}}};
  json::object claims{{"aud", json::array{token::kIssuer}},
                      {"exp", now + kSecretTokenSeconds},
                      {"iat", now},
                      {"iss", token::kIssuer},
                      {"jti", s.env.ports.random.uuid()},
                      {"kubernetes.io", std::move(about)},
                      {"sub", "system:serviceaccount:" + std::string(draft.ns) + ":" +
                                  std::string(account.name())}};
  return s.env.signer->sign(token::with_issuer(std::move(claims), s.env.token_issuer));
}

}  // namespace

Step fill_token_secret(Scope& s, Draft* draft) {
  static const schema::KindInfo& secrets = schema::builtin_kind("", "secrets");
  static const schema::KindInfo& accounts = schema::builtin_kind("", "serviceaccounts");
  if (draft->kind != &secrets || s.env.signer == nullptr) return {};
  json::object& secret = draft->now.get_object();
  if (kinds::text_in(secret, "type") != token::kSecretType) return {};
  json::object& annotations =
      kinds::make_object(kinds::make_object(secret, "metadata"), "annotations");
  Stored found = s.find(accounts, draft->ns, kinds::text_in(annotations, token::kAccountName));
  if (!found) return {};
  Object account = found.object(accounts);
  int64_t now = s.tx->time_ns() / kSecond;
  bool fresh = needs_token(s, secret, now);
  // The token of an earlier account, or of another cluster, stays as it is.
  std::string_view known = kinds::text_in(annotations, token::kAccountUid);
  if (!fresh && !known.empty() && known != account.uid()) return {};
  annotations[token::kAccountUid] = account.uid();
  annotations[token::kFilledFor] = account.uid();
  annotations.erase(token::kFormerFilledFor);
  auto put = [&](std::string_view key, std::string_view text) {
    kinds::make_object(secret, "data")[key] = codec::base64(as_bytes(text));
  };
  put("namespace", draft->ns);
  if (!s.env.cluster_ca.empty()) put("ca.crt", s.env.cluster_ca);
  std::string previous = fresh ? "" : retired_token(s, secret, account, now);
  if (!fresh && previous.empty()) return {};
  auto text = new_token(s, *draft, account, now);
  if (!text) return text.error();
  put("token", *text);
  // Adding `data` may have moved the metadata.
  json::object& now_annotated =
      kinds::make_object(kinds::make_object(secret, "metadata"), "annotations");
  now_annotated.erase(token::kPreviousToken);
  if (!fresh) now_annotated[token::kPreviousToken] = token::previous_token_digest(previous, *text);
  return {};
}

}  // namespace kubus::store
