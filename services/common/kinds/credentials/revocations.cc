#include "services/common/kinds/credentials/revocations.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/person.h"

namespace kubus::revocations {

namespace json = boost::json;

const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "revocations");
  return kKind;
}

Revocation Revocation::from(JsonFields spec) {
  return {string_in(spec, "user"), string_in(spec, "fingerprint"), string_in(spec, "keyDigest"),
          codec::parse_time(text_in(spec, "issuedUntil")).value_or(0)};
}

Revocation Revocation::of(const Object& object) {
  return from(codec::part_to_value(object.kind(), object.bytes(), "spec"));
}

Revocation Revocation::of(const token::Certificate& certificate) {
  return {certificate.user, certificate.fingerprint, certificate.key_digest};
}

json::object Revocation::spec() const {
  json::object out;
  if (!user.empty()) out["user"] = user;
  if (!fingerprint.empty()) out["fingerprint"] = fingerprint;
  if (!key_digest.empty()) out["keyDigest"] = key_digest;
  if (issued_until != 0) out["issuedUntil"] = codec::format_time(issued_until);
  return out;
}

json::object Revocation::object() const {
  return {{"metadata", json::object{{"generateName", "revocation-"}}}, {"spec", spec()}};
}

std::string Revocation::name() const {
  constexpr size_t kNameDigits = 20;
  std::string all =
      fingerprint + "." + key_digest + "." + std::to_string(issued_until) + "." + user;
  return (fingerprint.empty() ? "user-" : "certificate-") +
         token::digest_of(all).substr(0, kNameDigits);
}

std::optional<token::Certificate> certificate_in(std::string_view user, std::string_view id,
                                                 std::string_view details) {
  if (!id.starts_with(token::kFingerprintPrefix)) return std::nullopt;
  return token::Certificate::from(user, id.substr(token::kFingerprintPrefix.size()), details);
}

std::optional<token::Certificate> certificate_in(
    std::string_view user, const std::map<std::string, std::vector<std::string>>& extra) {
  std::string_view id, details;
  for (const auto& [key, values] : extra) {
    if (values.empty()) continue;
    if (key == token::kCredentialIdExtra) id = values.front();
    if (key == token::kCertificateExtra) details = values.front();
  }
  return certificate_in(user, id, details);
}

Result<List> List::parse(std::string_view text) {
  List out;
  if (text.empty()) return out;
  boost::system::error_code malformed;
  json::value all = json::parse(text, malformed);
  if (!all.is_array()) return Error(Code::kBadRequest, "it is no JSON array of revocations");
  size_t number = 0;
  for (const json::value& spec : all.get_array()) {
    ++number;
    Revocation one = Revocation::from(spec);
    if (one.fingerprint.empty() ? one.user.empty() || one.issued_until == 0
                                : !is_hex(one.fingerprint, kDigestDigits)) {
      return Error(Code::kBadRequest, "revocation " + std::to_string(number) +
                                          " needs a fingerprint, or user and issuedUntil");
    }
    out.add(one);
  }
  return out;
}

std::string List::text() const {
  std::string out;
  for (const auto& [name, one] : all_)
    out += (out.empty() ? "\n" : ",\n") + json::serialize(one.spec());
  return "[" + out + "\n]\n";
}

bool List::add(const Revocation& one) {
  if (!all_.emplace(one.name(), one).second) return false;
  for (const std::string* digest : {&one.fingerprint, &one.key_digest}) {
    if (!digest->empty()) digests_.insert(*digest);
  }
  if (!one.user.empty()) {
    int64_t& until = users_[one.user];
    until = std::max(until, one.issued_until);
  }
  return true;
}

int64_t List::issued_until(std::string_view user) const {
  auto found = users_.find(user);
  return found == users_.end() ? 0 : found->second;
}

bool List::covers(const token::Certificate& c) const {
  int64_t until = issued_until(c.user);
  return (until != 0 && c.issued <= until) || digests_.contains(c.fingerprint) ||
         digests_.contains(c.twin) || digests_.contains(c.key_digest);
}

bool List::covers_writer(JsonFields writer) const {
  JsonFields user = authenticated_part(writer);
  if (lacks_credential(writer)) return names(text_in(user, "name"));
  const json::object& credential = object_in(user, "credential");
  std::string_view fingerprint = text_in(credential, "fingerprint");
  return !fingerprint.empty() &&
         covers(token::Certificate::from(text_in(user, "name"), fingerprint,
                                         text_in(credential, "certificate")));
}

JsonFields authenticated_part(JsonFields writer) {
  const json::object& impersonator = object_in(writer, "impersonator");
  return impersonator.empty() ? writer : JsonFields(impersonator);
}

bool lacks_credential(JsonFields writer) {
  return !flag_in(writer, "actor") && object_in(authenticated_part(writer), "credential").empty();
}

}  // namespace kubus::revocations
