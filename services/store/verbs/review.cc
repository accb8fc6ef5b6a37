// create of a review: a question about permissions, a token or the caller. The answer is the review
// with its status; nothing is written.
#include <algorithm>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/account.h"
#include "schemas/lib/token/person.h"
#include "schemas/lib/token/token.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/auth/credentials.h"
#include "services/store/auth/guests.h"
#include "services/store/verbs/verbs.h"

namespace kubus::store {
namespace {

using kinds::array_in;
using kinds::object_in;
using kinds::text_in;

template <class Strings>
json::array listed(const Strings& strings) {
  json::array out;
  for (const auto& s : strings) out.emplace_back(json::string_view(s.data(), s.size()));
  return out;
}

// Only components that may do everything can ask for themselves.
Subject subject_of_caller(const Scope& s) {
  if (s.caller.identity != nullptr) return subject_of(*s.caller.identity);
  return {s.caller.actor, {"system:masters"}};
}

// ---- access ----

Subject subject_in(const json::object& spec) {
  Subject out{text_in(spec, "user"), {}};
  for (const json::value& group : array_in(spec, "groups"))
    out.groups.push_back(kinds::text_of(group));
  return out;
}

Attributes access_in(const json::object& spec) {
  const json::object& url = object_in(spec, "nonResourceAttributes");
  if (!url.empty()) {
    Attributes out{text_in(url, "verb")};
    out.path = text_in(url, "path");
    return out;
  }
  const json::object& r = object_in(spec, "resourceAttributes");
  return {text_in(r, "verb"),        text_in(r, "group"),     text_in(r, "resource"),
          text_in(r, "subresource"), text_in(r, "namespace"), text_in(r, "name")};
}

Status check_access_review(const Scope& s, const json::object& spec) {
  validation::FieldErrors errors;
  bool resource = kinds::has(spec, "resourceAttributes"),
       url = kinds::has(spec, "nonResourceAttributes"), self = s.kind->kind.starts_with("Self");
  if (resource == url) {
    errors.invalid("spec.resourceAttributes", object_in(spec, "resourceAttributes"),
                   "needs either resourceAttributes or nonResourceAttributes");
  }
  if (!self && text_in(spec, "user").empty() && array_in(spec, "groups").empty())
    errors.invalid("spec.user", "", "needs a user or a group");
  std::string_view ns = text_in(object_in(spec, "resourceAttributes"), "namespace");
  if (s.kind->namespaced && ns != s.ns)
    errors.invalid("spec.resourceAttributes.namespace", json::value(ns),
                   "must be the namespace of the review");
  return errors.empty() ? Status() : errors.error(s.kind->kind, "");
}

// Kubelets and aggregated servers pass on the extras of their clients. A kubelet of an earlier
// release sends neither these nor a uid, so any revoked certificate of the name counts.
bool is_for_revoked(const Scope& s, const json::object& spec) {
  const revocations::List& revoked = s.env.roles.credentials().revoked(s.view());
  const json::object& extra = object_in(spec, "extra");
  auto first = [&](std::string_view key) {
    const json::array& values = array_in(extra, key);
    return values.empty() ? std::string_view() : kinds::text_of(values.front());
  };
  std::string_view user = text_in(spec, "user");
  auto certificate = revocations::certificate_in(user, first(token::kCredentialIdExtra),
                                                 first(token::kCertificateExtra));
  if (certificate) return revoked.covers(*certificate);
  return !s.env.authorizer.node_of(s.caller.actor).empty() && extra.empty() &&
         text_in(spec, "uid").empty() && revoked.names(user);
}

Result<json::object> answer_access(const Scope& s, const json::object& review) {
  const json::object& spec = object_in(review, "spec");
  if (Status st = check_access_review(s, spec); !st) return st.error();
  bool self = s.kind->builtin_name() == "SelfSubjectAccessReview";
  if (!self && is_for_revoked(s, spec))
    return json::object{{"allowed", false}, {"denied", true}, {"reason", revocations::kRefusal}};
  std::string reason;
  const Subject user = self ? subject_of_caller(s) : subject_in(spec);
  const Attributes asked = access_in(spec);
  bool allowed = may_guest(user, asked, s.view()) ||
                 (!is_guest_token(user) && s.env.roles.allows(user, asked, s.view(), &reason));
  json::object status{{"allowed", allowed}};
  if (!reason.empty()) status["reason"] = reason;
  return status;
}

json::object answer_rules(const Scope& s, const json::object& review) {
  json::array resources, urls;
  std::string_view ns = text_in(object_in(review, "spec"), "namespace");
  for (const PolicyRule& r : s.env.roles.rules(subject_of_caller(s), ns, s.view())) {
    if (!r.urls.empty())
      urls.push_back(json::object{{"verbs", listed(r.verbs)}, {"nonResourceURLs", listed(r.urls)}});
    if (r.resources.empty()) continue;
    resources.push_back(json::object{{"verbs", listed(r.verbs)},
                                     {"apiGroups", listed(r.groups)},
                                     {"resources", listed(r.resources)},
                                     {"resourceNames", listed(r.names)}});
  }
  return {{"resourceRules", std::move(resources)},
          {"nonResourceRules", std::move(urls)},
          {"incomplete", !guest_of(s.caller.identity).empty()}};
}

// ---- identity ----

json::object answer_identity(const Scope& s) {
  Subject subject = subject_of_caller(s);
  json::object user{{"username", subject.user}, {"groups", listed(subject.groups)}};
  const wire::Identity* identity = s.caller.identity;
  if (identity != nullptr && !text_of(identity->uid()).empty())
    user["uid"] = text_of(identity->uid());
  if (identity != nullptr && identity->extra() != nullptr) {
    json::object extra;
    for (const wire::Extra* e : *identity->extra()) {
      json::array& values = kinds::make_array(extra, text_of(e->key()));
      for (flatbuffers::uoffset_t i = 0; e->values() != nullptr && i < e->values()->size(); ++i)
        values.emplace_back(text_of(e->values()->Get(i)));
    }
    user["extra"] = std::move(extra);
  }
  return {{"userInfo", std::move(user)}};
}

bool exists(const Scope& s, std::string_view resource, std::string_view ns, std::string_view name,
            std::string_view uid) {
  const schema::KindInfo& kind = schema::builtin_kind("", resource);
  Stored found = s.find(kind, ns, name);
  return found && found.object(kind).uid() == uid;
}

Result<token::AccountToken> verify_person(const Scope& s, std::string_view text) {
  const schema::KindInfo& users = schema::builtin_kind("kubus.io", "users");
  Stored user = s.find(users, "", token::person_of(text));
  auto person =
      token::authenticate_person(user ? user.object(users) : Object(), token::digest_of(text),
                                 s.env.ports.clock.wall_seconds());
  if (!person) return person.error();
  token::AccountToken out;
  out.groups = person->groups;
  out.user = token::person_of(text);
  out.account_uid = user.object(users).uid();
  out.audiences = {std::string(token::kIssuer)};
  return out;
}

Result<token::AccountToken> verify(const Scope& s, std::string_view text) {
  if (!token::person_of(text).empty()) return verify_person(s, text);
  if (s.env.verifier == nullptr) return Error(Code::kUnauthorized, "the cluster has no tokens");
  auto claims = s.env.verifier->verify(text, s.env.ports.clock.wall_seconds());
  if (!claims) return claims.error();
  auto account = token::read_account(*claims);
  if (!account) return account;
  if (!exists(s, "serviceaccounts", account->ns, account->account, account->account_uid))
    return Error(Code::kUnauthorized, "the service account of the token doesn't exist");
  if (!account->pod.empty() && !exists(s, "pods", account->ns, account->pod, account->pod_uid))
    return Error(Code::kUnauthorized, "the Pod that the token is bound to doesn't exist");
  if (account->secret.empty()) return account;
  const schema::KindInfo& secrets = schema::builtin_kind("", "secrets");
  Stored secret = s.find(secrets, account->ns, account->secret);
  if (!secret || !account->is_held_by(secret.object(secrets), text))
    return Error(Code::kUnauthorized, "the token was removed from its Secret");
  return account;
}

json::object answer_token(const Scope& s, const json::object& review) {
  const json::object& spec = object_in(review, "spec");
  auto account = verify(s, text_in(spec, "token"));
  auto refused = [](std::string_view why) {
    return json::object{{"authenticated", false}, {"error", why}};
  };
  if (!account) return refused(account.error().message);
  json::array wanted = array_in(spec, "audiences"), valid;
  if (wanted.empty()) wanted.emplace_back(token::kIssuer);
  for (const json::value& audience : wanted) {
    if (account->is_for(std::string(kinds::text_of(audience)))) valid.push_back(audience);
  }
  if (valid.empty()) return refused("the token is for other audiences");
  json::object extra;
  for (const auto& [key, values] : account->extra) extra[key] = listed(values);
  account->groups.emplace_back("system:authenticated");
  return {{"authenticated", true},
          {"user",
           {{"username", account->user},
            {"uid", account->account_uid},
            {"groups", listed(account->groups)},
            {"extra", std::move(extra)}}},
          {"audiences", std::move(valid)}};
}

Result<json::object> status_of(const Scope& s, const json::object& review) {
  if (s.kind->builtin_name() == "TokenReview") return answer_token(s, review);
  if (s.kind->builtin_name() == "SelfSubjectReview") return answer_identity(s);
  if (s.kind->builtin_name() == "SelfSubjectRulesReview") return answer_rules(s, review);
  return answer_access(s, review);
}

}  // namespace

Status run_review(Scope& s, json::object review) {
  auto status = status_of(s, review);
  if (!status) return status.error();
  review["status"] = *std::move(status);
  kinds::make_object(review, "metadata")["creationTimestamp"] =
      codec::format_time(s.env.ports.clock.wall_seconds());
  auto bytes = codec::from_value(*s.kind, json::value(std::move(review)), nullptr);
  if (!bytes) return bytes.error();
  s.out->object = Payload(*std::move(bytes));
  s.out->revision = s.view().revision();
  s.out->created = true;
  return {};
}

}  // namespace kubus::store
