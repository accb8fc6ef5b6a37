#include "services/store/auth/credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/credentials/logins.h"
#include "services/store/allocator/each_object.h"
#include "services/store/state/batch.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

// Returns the first value; "" if there is none.
std::string_view extra_of(const wire::Identity& identity, std::string_view key) {
  if (identity.extra() == nullptr) return "";
  for (const wire::Extra* extra : *identity.extra()) {
    if (text_of(extra->key()) == key && extra->values() != nullptr && extra->values()->size() > 0)
      return text_of(extra->values()->Get(0));
  }
  return "";
}

std::optional<token::Certificate> certificate_of(const wire::Identity& identity) {
  return revocations::certificate_in(text_of(identity.user()),
                                     extra_of(identity, token::kCredentialIdExtra),
                                     extra_of(identity, token::kCertificateExtra));
}

// Returns null if there is no such object.
json::value stored_spec(const schema::KindInfo& kind, std::string_view name, const View& view) {
  Stored found = name.empty() || name.size() > kMaxName ? Stored() : view.find(kind, "", name);
  return found ? codec::part_to_value(kind, found.bytes.view(), "spec") : json::value();
}

// Returns whether it has removed a group. Every user keeps system:authenticated.
bool keep_groups(const json::array& kept, json::object* user) {
  json::array& groups = make_array(*user, "groups");
  size_t before = groups.size();
  auto is_lost = [&](const json::value& group) {
    return group != "system:authenticated" && std::ranges::count(kept, group) == 0;
  };
  groups.erase(std::remove_if(groups.begin(), groups.end(), is_lost), groups.end());
  return groups.size() != before;
}

}  // namespace

json::object credential_of(const wire::Identity& identity) {
  if (auto certificate = certificate_of(identity)) {
    return {{"type", kByCertificate},
            {"fingerprint", certificate->fingerprint},
            {"certificate", certificate->details()}};
  }
  if (std::string_view issuer = extra_of(identity, logins::kIssuerExtra); !issuer.empty()) {
    int64_t time = parse_integer<int64_t>(extra_of(identity, logins::kTimeExtra)).value_or(0);
    return {{"type", kByLogin},
            {"issuer", issuer},
            {"loginTime", codec::format_time(std::max<int64_t>(time, 1))}};
  }
  json::object out;
  if (!text_of(identity.uid()).empty()) out["type"] = kByToken;
  return out;
}

Credentials::Credentials(const bus::Clock& clock, revocations::List kept,
                         bus::Duration login_groups_time)
    : clock_(clock), kept_(std::move(kept)), login_groups_time_(login_groups_time) {}

const revocations::List& Credentials::revoked(const View& view) const {
  uint64_t count = view.count(revocations::kind(), std::nullopt);
  if (count == 0) return kept_;
  if (cached_count_ == count) return cached_;
  cached_ = kept_;
  cached_count_ = 0;  // stays below `count` if a page can't be read
  each_object(view, revocations::kind(), [&](const Object& one) {
    cached_.add(revocations::Revocation::of(one));
    ++*cached_count_;
  });
  return cached_;
}

void Credentials::on_write(const schema::KindInfo& kind) {
  if (kind == revocations::kind()) cached_count_.reset();
}

Status Credentials::check(const wire::Identity& identity, const View& view) const {
  const revocations::List& list = revoked(view);
  if (list.empty()) return {};
  if (auto certificate = certificate_of(identity))
    return list.covers(*certificate) ? Error(Code::kUnauthorized, revocations::kRefusal) : Status();
  if (!list.names(text_of(identity.user())) || !credential_of(identity).empty()) return {};
  return Error(Code::kUnauthorized,
               "Unauthorized: a certificate of this user was revoked, and this gateway's release "
               "can't tell which one you have; upgrade its machine");
}

std::string Credentials::narrow_groups(json::object* user, const View& view) const {
  static const schema::KindInfo& kUsers = schema::builtin_kind("kubus.io", "users");
  std::string_view type = text_in(object_in(*user, "credential"), "type");
  if (type == kByLogin) return narrow_by_login(user, view);
  // The store of an earlier release drops the credential when it rewrites a status.
  if (type.empty() ? !text_in(*user, "uid").ends_with(kLimitedUid) : type != kByToken) return "";
  // The names of service accounts and of tokens for machines are no names of Users.
  json::value spec = stored_spec(kUsers, text_in(*user, "name"), view);
  if (!spec.is_null()) keep_groups(array_in(spec, "groups"), user);
  return "";
}

std::string Credentials::narrow_by_login(json::object* user, const View& view) const {
  const json::object& credential = object_in(*user, "credential");
  std::string name = string_in(*user, "name");
  int64_t last = codec::parse_time(text_in(credential, "loginTime")).value_or(0);
  json::value login =
      stored_spec(logins::kind(), logins::name_of(text_in(credential, "issuer"), name), view);
  int64_t recorded = codec::parse_time(text_in(login, "time")).value_or(-1);
  bool narrowed = recorded >= last && keep_groups(array_in(login, "groups"), user);
  last = std::max(last, recorded);
  int64_t seconds = std::chrono::duration_cast<std::chrono::seconds>(login_groups_time_).count();
  if (now() >= last + seconds && keep_groups({}, user)) {
    return fmt::format("the groups of \"{}\" count for {} after the last login, which was at {}",
                       name, duration_text(login_groups_time_), codec::format_time(last));
  }
  return narrowed ? fmt::format("the last login of \"{}\" had fewer groups", name) : "";
}

}  // namespace kubus::store
