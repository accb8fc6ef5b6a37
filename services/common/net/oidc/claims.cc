#include "services/common/net/oidc/claims.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/value_from.hpp>
#include <optional>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/cel/cel.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/net/oidc/names.h"

namespace kubus::oidc {
namespace {

namespace json = boost::json;
using Texts = std::vector<std::string>;

constexpr int64_t kClockSkewSeconds = 60, kLastSecond = 253'402'300'799;  // of the year 9999
// Every request of the person carries the identity.
constexpr size_t kMaxPersonBytes = 64 << 10;
// Expressions run on the gateway's loop.
constexpr uint64_t kMaxTokenWork = 2'000'000, kMaxTokenMemory = 16 << 20;

Error refusal(std::string_view why) {
  return Error(Code::kUnauthorized, printable(why));
}

std::optional<int64_t> seconds_in(const json::value& claims, std::string_view name) {
  const json::value& value = value_in(claims, name);
  if (!value.is_number()) return std::nullopt;
  return static_cast<int64_t>(std::clamp<double>(value.to_number<double>(), 0, kLastSecond));
}

// Reads null, a string or a list of strings, without empty strings.
std::optional<Texts> texts_of(const json::value& value) {
  Texts out;
  if (value.is_string()) {
    out.emplace_back(value.get_string());
  } else if (value.is_array()) {
    for (const json::value& item : value.get_array()) {
      if (!item.is_string()) return std::nullopt;
      out.emplace_back(item.get_string());
    }
  } else if (!value.is_null()) {
    return std::nullopt;
  }
  std::erase(out, "");
  return out;
}

// Lets expressions select "my-name" as claims.my__dash__name, as they do in Kubernetes.
json::value with_escaped_names(json::value claims) {
  if (!claims.is_object()) return claims;
  json::object escaped;
  for (const auto& [name, value] : claims.get_object()) {
    if (auto field = cel::escape_field(name); field && *field != name) escaped[*field] = value;
  }
  claims.get_object().insert(escaped.begin(), escaped.end());
  return claims;
}

// The rules and mappings of one token. They share a budget.
class Evaluation {
 public:
  explicit Evaluation(const json::value& claims)
      : claims_(claims), selectable_(with_escaped_names(claims)) {}

  Status check(const Rule& rule, const cel::Binding& variable) {
    if (!rule.program) {
      const json::value& value = value_in(claims_, rule.claim);
      if (value.is_string() && text_in(claims_, rule.claim) == rule.value) return {};
      return refusal(
          fmt::format("the claim {} {}", rule.claim,
                      value.is_null() ? "is missing" : "doesn't have the required value"));
    }
    cel::Value result = rule.program->evaluate({variable}, budget_);
    if (result.is_true()) return {};
    std::string why = rule.field + " failed";
    if (!rule.message.empty()) why += ": " + rule.message;
    if (result.is_error()) why += fmt::format(" ({})", shortened(result.text()));
    return refusal(why);
  }

  Result<std::string> text(const Mapping& mapping, std::string_view what) {
    if (!mapping.program && mapping.claim.empty()) return std::string();
    auto value = evaluate(mapping, what);
    if (!value) return value.error();
    if (value->is_string()) return std::string(value->get_string());
    return refusal(fmt::format("{} is {}", source_of(mapping, what),
                               value->is_null() ? "missing" : "not a string"));
  }

  Result<Texts> texts(const Mapping& mapping, std::string_view what) {
    auto value = evaluate(mapping, what);
    if (!value) return value.error();
    if (auto out = texts_of(*value)) return *std::move(out);
    return refusal(source_of(mapping, what) + " is neither a string nor a list of strings");
  }

  cel::Binding claims() const { return {"claims", cel::Value::of_json(selectable_)}; }

 private:
  static std::string shortened(std::string_view text) { return clipped_to_bytes(text, 200); }
  static std::string source_of(const Mapping& mapping, std::string_view what) {
    return mapping.program ? fmt::format("the value of claimMappings.{}", what)
                           : "the claim " + mapping.claim;
  }

  Result<json::value> evaluate(const Mapping& mapping, std::string_view what) {
    if (!mapping.program)
      return json::value(mapping.claim.empty() ? json::value() : value_in(claims_, mapping.claim));
    cel::Value result = mapping.program->evaluate({claims()}, budget_);
    if (result.is_error())
      return refusal(fmt::format("claimMappings.{} failed: {}", what, shortened(result.text())));
    if (auto out = result.to_json(kMaxPersonBytes)) return *std::move(out);
    return refusal(source_of(mapping, what) + " is too large, or isn't text");
  }

  const json::value& claims_;
  json::value selectable_;
  cel::Budget budget_{.work = kMaxTokenWork, .memory = kMaxTokenMemory};
};

Result<Person> map_claims(const ProviderConfig& provider, const json::value& claims,
                          Evaluation* evaluation) {
  auto name = evaluation->text(provider.username, "username");
  if (!name) return name.error();
  if (name->empty()) return refusal("the name is empty");
  const json::value* verified = JsonFields(claims).find("email_verified");
  if (provider.username.claim == "email" && verified != nullptr && *verified != true)
    return refusal("the claim email_verified isn't true");
  auto uid = evaluation->text(provider.uid, "uid");
  if (!uid) return uid.error();
  auto groups = evaluation->texts(provider.groups, "groups");
  if (!groups) return groups.error();
  if (groups->empty() && object_in(claims, "_claim_names").contains(provider.groups.claim))
    return refusal("the groups are a distributed claim, which isn't supported");
  Person out{provider.username.prefix + *name, *std::move(uid), *std::move(groups), {}};
  for (std::string& group : out.groups) group.insert(0, provider.groups.prefix);
  for (const auto& [key, mapping] : provider.extra) {
    auto values = evaluation->texts(mapping, fmt::format("extra[{}]", key));
    if (!values) return values.error();
    if (!values->empty()) out.extra[key] = *std::move(values);
  }
  if (std::string id = string_in(claims, "jti"); !id.empty())
    out.extra["authentication.kubernetes.io/credential-id"] = {"JTI=" + id};
  return out;
}

Status check_person(const Person& person) {
  auto check = [](std::string_view what, const std::string& text, auto checker) -> Status {
    std::string why = checker(text);
    if (why.empty()) return {};
    return refusal(fmt::format("the {} {} {}", what, quoted_claim(text), why));
  };
  if (person.bytes() > kMaxPersonBytes)
    return refusal(fmt::format("name, groups and extras have more than {} bytes", kMaxPersonBytes));
  Status s = check("name", person.name, check_name);
  if (s) s = check("uid", person.uid, check_text);
  for (const std::string& group : person.groups) {
    if (s) s = check("group", group, check_group);
  }
  for (const auto& [key, values] : person.extra) {
    for (const std::string& value : values) {
      if (s) s = check("extra " + key, value, check_text);
    }
  }
  return s;
}

}  // namespace

size_t Person::bytes() const {
  size_t sum = name.size() + uid.size();
  auto add = [&](const Texts& texts) {
    for (const std::string& text : texts) sum += text.size() + sizeof text;
  };
  add(groups);
  for (const auto& [key, values] : extra) {
    sum += key.size();
    add(values);
  }
  return sum;
}

std::string_view issuer_of(const json::value& claims) {
  // Some of Google's tokens lack the scheme. Kubernetes accepts them too.
  std::string_view issuer = text_in(claims, "iss");
  return issuer == "accounts.google.com" ? "https://accounts.google.com" : issuer;
}

Result<int64_t> check_validity(const ProviderConfig& provider, const json::value& claims,
                               int64_t now) {
  if (issuer_of(claims) != provider.issuer) return refusal("it has another issuer");
  Texts audiences = texts_of(value_in(claims, "aud")).value_or(Texts());
  if (std::ranges::find_first_of(audiences, provider.audiences) == audiences.end()) {
    return refusal(fmt::format("it is for the audience {}, not for {}",
                               quoted_claim(audiences.empty() ? "" : audiences.front()),
                               quoted_claim(provider.audiences.front())));
  }
  auto ends = seconds_in(claims, "exp"), begins = seconds_in(claims, "nbf");
  if (!ends) return refusal("the claim exp is missing or isn't a number");
  if (*ends <= now) return refusal("it expired at " + codec::format_time(*ends));
  if (!begins && !value_in(claims, "nbf").is_null()) return refusal("the claim nbf isn't a number");
  if (begins && *begins > now + kClockSkewSeconds)
    return refusal("it isn't valid before " + codec::format_time(*begins));
  return *ends;
}

Result<Person> person_of(const ProviderConfig& provider, const json::value& claims, int64_t now) {
  Evaluation evaluation(claims);
  for (const Rule& rule : provider.claim_rules) {
    if (Status s = evaluation.check(rule, evaluation.claims()); !s) return s.error();
  }
  auto person = map_claims(provider, claims, &evaluation);
  if (!person) return person;
  if (Status s = check_person(*person); !s) return s.error();
  const json::value user = json::object{{"username", person->name},
                                        {"uid", person->uid},
                                        {"groups", json::value_from(person->groups)},
                                        {"extra", json::value_from(person->extra)}};
  for (const Rule& rule : provider.user_rules) {
    Status s = evaluation.check(rule, {"user", cel::Value::of_json(user, user_type().get())});
    if (!s) return s.error();
  }
  int64_t login = std::min(seconds_in(claims, "iat").value_or(now), now);
  person->extra[kIssuerExtra] = {provider.issuer};
  person->extra[kLoginTimeExtra] = {std::to_string(login)};
  return person;
}

std::string quoted_claim(std::string_view value) {
  constexpr size_t kMaxQuotedBytes = 100;
  return fmt::format("\"{}\"", printable(clipped_to_bytes(value, kMaxQuotedBytes)));
}

}  // namespace kubus::oidc
