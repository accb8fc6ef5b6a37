#include "services/common/net/oidc/config.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <cctype>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/cel/cel.h"
#include "schemas/lib/token/token.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/net/oidc/names.h"
#include "services/common/net/url/url.h"

namespace kubus::oidc {
namespace {

namespace json = boost::json;

constexpr size_t kMaxProviders = 64, kMaxUrlBytes = 1024;

// An object of the configuration. All objects share `first`, which keeps the first error.
class Fields {
 public:
  using Names = std::initializer_list<std::string_view>;

  Fields(const json::value& value, std::string path, Names known, Status* first)
      : value_(value), path_(std::move(path)), first_(first) {
    if (!value.is_object()) {
      if (!value.is_null()) fail("", "must be an object");
      return;
    }
    for (const auto& member : value.get_object()) {
      std::string_view name = member.key();
      if (std::ranges::count(known, name) == 0) fail(printable(name), "is an unknown field");
    }
  }

  void fail(std::string_view name, std::string_view why) const {
    std::string path = path_of(name);
    if (*first_ && !why.empty())
      *first_ = Error(Code::kBadRequest, fmt::format("{} {}", path.empty() ? "it" : path, why));
  }
  bool has(std::string_view name) const { return !value_in(value_, name).is_null(); }
  std::string text(std::string_view name) const {
    if (has(name) && !value_in(value_, name).is_string()) fail(name, "must be a string");
    return string_in(value_, name);
  }
  const json::array& list(std::string_view name) const {
    if (has(name) && !value_in(value_, name).is_array()) fail(name, "must be a list");
    return array_in(value_, name);
  }
  Fields object(std::string_view name, Names known) const {
    return {value_in(value_, name), path_of(name), known, first_};
  }
  std::vector<Fields> objects(std::string_view name, Names known) const {
    std::vector<Fields> out;
    for (const json::value& item : list(name))
      out.emplace_back(item, fmt::format("{}[{}]", path_of(name), out.size()), known, first_);
    return out;
  }

 private:
  std::string path_of(std::string_view name) const {
    return fmt::format("{}{}{}", path_, path_.empty() || name.empty() ? "" : ".", name);
  }

  const json::value& value_;
  std::string path_;
  Status* first_;
};

cel::Environment claims_environment() {
  cel::Environment out;
  out.variables["claims"] =
      cel::map_type(cel::simple_type(cel::Kind::kString), cel::simple_type(cel::Kind::kDyn));
  return out;
}

cel::Environment user_environment() {
  cel::Environment out;
  out.variables["user"] = user_type();
  return out;
}

// Returns null if the field is empty or wrong.
std::shared_ptr<const cel::Program> compile_field(const Fields& from, std::string_view name,
                                                  const cel::Environment& environment) {
  std::string expression = from.text(name);
  if (expression.empty()) return nullptr;
  cel::Compiled compiled = cel::compile(expression, environment);
  // The other lines of the error only point into the expression.
  std::string error = printable(compiled.error.substr(0, compiled.error.find('\n')));
  if (!compiled.program) from.fail(name, "doesn't compile: " + error);
  return compiled.program;
}

Rule read_rule(const Fields& from, std::string field, const cel::Environment& environment) {
  Rule out{std::move(field), from.text("claim"), from.text("requiredValue"),
           compile_field(from, "expression", environment), from.text("message")};
  if (!out.program) {
    if (out.claim.empty()) from.fail("expression", "is required");
    if (!out.message.empty()) from.fail("message", "can't be set together with claim");
    return out;
  }
  if (!out.claim.empty()) from.fail("claim", "can't be set together with expression");
  if (!out.value.empty()) from.fail("requiredValue", "can't be set together with expression");
  cel::Kind kind = out.program->result_type().kind;
  if (kind != cel::Kind::kBool && kind != cel::Kind::kDyn)
    from.fail("expression", "must evaluate to bool");
  return out;
}

// `check_prefix` is null if the mapping has no prefix.
Mapping read_mapping(const Fields& from, std::string (*check_prefix)(std::string_view)) {
  Mapping out{from.text("claim"), from.text("prefix"),
              compile_field(from, "expression", claims_environment())};
  if (!out.claim.empty() && out.program)
    from.fail("claim", "can't be set together with expression");
  if (check_prefix == nullptr) return out;
  if (!out.claim.empty() && !from.has("prefix"))
    from.fail("prefix", "is required with claim; \"\" adds none");
  if (out.program && from.has("prefix"))
    from.fail("prefix", "can't be set together with expression");
  from.fail("prefix", check_prefix(out.prefix));
  return out;
}

std::string check_extra_key(const std::string& key) {
  size_t slash = key.find('/');
  std::string domain = key.substr(0, slash);
  auto is_of_path = [](unsigned char c) {
    return std::islower(c) != 0 || std::isdigit(c) != 0 ||
           std::string_view("/-._~%!$&'()*+,;=:").find(static_cast<char>(c)) != std::string::npos;
  };
  if (slash == std::string::npos || slash + 1 == key.size() ||
      !validation::check_dns1123_subdomain(domain).empty() || !std::ranges::all_of(key, is_of_path))
    return "must be a domain and a path in lower case, such as example.com/team";
  for (std::string reserved : {"k8s.io", "kubernetes.io", "kubus.io"}) {
    if (domain == reserved || domain.ends_with("." + reserved))
      return fmt::format("is below {}, which is reserved", reserved);
  }
  return "";
}

bool reads_email(std::string_view expression) {
  for (std::string_view word : {"claims.email", "claims.?email"}) {
    for (size_t at = 0; (at = expression.find(word, at)) != std::string_view::npos;) {
      at += word.size();
      auto next = static_cast<unsigned char>(at < expression.size() ? expression[at] : ' ');
      if (std::isalnum(next) == 0 && next != '_') return true;
    }
  }
  return false;
}

// `expressions`: those of the rules for claims.
void read_mappings(const Fields& from, std::string expressions, ProviderConfig* out) {
  Fields username = from.object("username", {"claim", "prefix", "expression"});
  out->username = read_mapping(username, check_name_prefix);
  if (out->username.claim.empty() && !out->username.program)
    username.fail("", "needs claim or expression");
  out->groups =
      read_mapping(from.object("groups", {"claim", "prefix", "expression"}), check_group_prefix);
  out->uid = read_mapping(from.object("uid", {"claim", "expression"}), nullptr);
  std::set<std::string> keys;
  for (const Fields& extra : from.objects("extra", {"key", "valueExpression"})) {
    std::string key = extra.text("key");
    extra.fail("key", keys.insert(key).second ? check_extra_key(key) : "is used twice");
    Mapping mapping{"", "", compile_field(extra, "valueExpression", claims_environment())};
    if (!mapping.program) extra.fail("valueExpression", "is required");
    out->extra.emplace_back(key, std::move(mapping));
    expressions += extra.text("valueExpression");
  }
  std::string own = username.text("expression");
  if (reads_email(own) && (own + expressions).find("email_verified") == std::string::npos)
    username.fail("expression",
                  "uses claims.email, so it, a rule in claimValidationRules or a "
                  "value in extra must use claims.email_verified");
}

// The text is published to everybody who wants to log in.
std::string check_authorities(const std::string& pem) {
  if (pem.find("PRIVATE KEY") != std::string::npos) return "must not contain a private key";
  std::unique_ptr<BIO, decltype(&BIO_free)> bio(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
  size_t count = 0;
  for (; X509* one = PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr); ++count)
    X509_free(one);
  bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  ERR_clear_error();
  return count > 0 && at_end ? "" : "must be certificates in PEM format";
}

void read_issuer(const Fields& from, std::set<std::string>* urls, ProviderConfig* out) {
  out->issuer = from.text("url");
  from.fail("url", out->issuer.empty() ? "is required" : check_https_url(out->issuer));
  if (out->issuer == token::kIssuer) from.fail("url", "is the issuer of service account tokens");
  if (!urls->insert(out->issuer).second) from.fail("url", "is used twice");
  out->discovery_url = from.text("discoveryURL");
  if (out->discovery_url.empty()) {
    out->discovery_url = discovery_url_of(out->issuer);
  } else {
    from.fail("discoveryURL", check_https_url(out->discovery_url));
    if (trimmed(out->discovery_url, "/") == trimmed(out->issuer, "/"))
      from.fail("discoveryURL", "must differ from url");
    if (!urls->insert(out->discovery_url).second) from.fail("discoveryURL", "is used twice");
  }
  out->ca = from.text("certificateAuthority");
  if (!out->ca.empty()) from.fail("certificateAuthority", check_authorities(out->ca));
  for (const json::value& audience : from.list("audiences")) {
    std::string text = audience.is_string() ? std::string(audience.get_string()) : "";
    if (text.empty() || std::ranges::count(out->audiences, text) > 0)
      from.fail("audiences", "must be different strings that aren't empty");
    out->audiences.push_back(std::move(text));
  }
  if (out->audiences.empty()) from.fail("audiences", "is required");
  std::string policy = from.text("audienceMatchPolicy");
  if (policy != "MatchAny" && (!policy.empty() || out->audiences.size() > 1))
    from.fail("audienceMatchPolicy", "must be MatchAny; with one audience it can be left out");
  if (!from.text("egressSelectorType").empty())
    from.fail("egressSelectorType", "isn't supported: the gateway connects directly");
}

ProviderConfig read_provider(const Fields& from, std::set<std::string>* urls) {
  ProviderConfig out;
  read_issuer(from.object("issuer", {"url", "discoveryURL", "certificateAuthority", "audiences",
                                     "audienceMatchPolicy", "egressSelectorType"}),
              urls, &out);
  std::string expressions;
  std::set<std::string> claims;
  for (const Fields& rule :
       from.objects("claimValidationRules", {"claim", "requiredValue", "expression", "message"})) {
    std::string field = fmt::format("claimValidationRules[{}]", out.claim_rules.size());
    const Rule& read = out.claim_rules.emplace_back(read_rule(rule, field, claims_environment()));
    if (!read.claim.empty() && !claims.insert(read.claim).second)
      rule.fail("claim", "is used twice");
    expressions += rule.text("expression");
  }
  read_mappings(from.object("claimMappings", {"username", "groups", "uid", "extra"}), expressions,
                &out);
  for (const Fields& rule : from.objects("userValidationRules", {"expression", "message"})) {
    std::string field = fmt::format("userValidationRules[{}]", out.user_rules.size());
    out.user_rules.push_back(read_rule(rule, field, user_environment()));
  }
  return out;
}

}  // namespace

Result<std::vector<ProviderConfig>> read_providers(const json::value& configuration) {
  Status first;
  if (text_in(configuration, "kind") != "AuthenticationConfiguration")
    return Error(Code::kBadRequest, "kind must be AuthenticationConfiguration");
  Fields all(configuration, "", {"apiVersion", "kind", "jwt", "anonymous"}, &first);
  std::string version = all.text("apiVersion"), group = "apiserver.config.k8s.io/";
  if (version != group + "v1" && version != group + "v1beta1" && version != group + "v1alpha1")
    all.fail("apiVersion", fmt::format("must be {}v1, v1beta1 or v1alpha1", group));
  Fields anonymous = all.object("anonymous", {"enabled", "conditions"});
  const json::value& enabled = value_in(value_in(configuration, "anonymous"), "enabled");
  if (!enabled.is_null() && enabled != false)
    anonymous.fail("enabled", "must be false: Kubus accepts no anonymous requests");
  if (!anonymous.list("conditions").empty())
    anonymous.fail("conditions", "isn't supported: Kubus accepts no anonymous requests");
  if (all.list("jwt").size() > kMaxProviders)
    return Error(Code::kBadRequest, fmt::format("jwt can have up to {} items", kMaxProviders));
  std::vector<ProviderConfig> out;
  std::set<std::string> urls;
  for (const Fields& provider : all.objects(
           "jwt", {"issuer", "claimValidationRules", "claimMappings", "userValidationRules"}))
    out.push_back(read_provider(provider, &urls));
  if (!first) return first.error();
  return out;
}

std::string check_https_url(std::string_view url) {
  if (url.size() > kMaxUrlBytes) return fmt::format("can have up to {} bytes", kMaxUrlBytes);
  if (url.starts_with("https://") && url.find_first_of("?#") == std::string_view::npos &&
      targets::parse_url(url))
    return "";
  return "must be a URL with https, and without a user, a query or a fragment";
}

std::string check_name_prefix(std::string_view prefix) {
  std::string why = check_name(fmt::format("{}x", prefix));
  return why.empty() ? "" : "gives names that are refused: such a name " + why;
}

std::string check_group_prefix(std::string_view prefix) {
  std::string why = check_group(fmt::format("{}x", prefix));
  return why.empty() ? "" : "gives groups that are refused: such a group " + why;
}

std::string discovery_url_of(std::string_view issuer) {
  if (issuer.ends_with('/')) issuer.remove_suffix(1);
  return fmt::format("{}/.well-known/openid-configuration", issuer);
}

}  // namespace kubus::oidc
