// Single sign-on. "config\nYAML\n---\nCLAIMS": no configuration and no claims give a reserved name;
// "keys\nJSON": no key set verifies a token of another key; "edit\nEDITS": a changed token is
// refused; "raw\nTEXT": so is any other text.
#include <boost/json.hpp>

#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/yaml.h"
#include "services/common/net/oidc/claims.h"
#include "services/common/net/oidc/config.h"
#include "services/common/net/oidc/signatures.h"
#include "services/common/net/oidc/testing/key.h"
#include "tests/fuzz/input.h"

namespace {

using namespace kubus;
namespace json = boost::json;

constexpr int64_t kNow = 1'790'000'000;

void check_claims(std::string_view text) {
  auto documents = codec::parse_yaml(text);
  if (!documents || documents->empty()) return;
  auto providers = oidc::read_providers(documents->front().value);
  if (!providers) return;
  const json::value& claims = documents->back().value;
  auto is_harmless = [](const std::string& name) {
    return !name.empty() && !name.starts_with("system:") && printable(name) == name;
  };
  for (const oidc::ProviderConfig& provider : *providers) {
    auto ends = oidc::check_validity(provider, claims, kNow);
    KUBUS_CHECK(!ends || *ends > kNow);
    auto person = oidc::person_of(provider, claims, kNow);
    if (!person) {
      KUBUS_CHECK(printable(person.error().message) == person.error().message);
      continue;
    }
    KUBUS_CHECK(is_harmless(person->name) && person->name != "kubus-admin");
    for (const std::string& group : person->groups) KUBUS_CHECK(is_harmless(group));
    KUBUS_CHECK(person->extra.at(oidc::kIssuerExtra) == std::vector{provider.issuer});
  }
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const oidc::TestKey kKey("a");
  static const oidc::KeySet kKeys(json::object{{"keys", json::array(1, kKey.web_key())}});
  static const std::string kToken = kKey.sign(json::object{{"sub", "ann"}});
  static const oidc::SignedToken kSigned = *oidc::parse_token(kToken);
  fuzz::Input in(data, size);
  std::string_view what = in.line();
  if (what == "config") {
    check_claims(in.rest());
  } else if (what == "keys") {
    boost::system::error_code ignored;
    KUBUS_CHECK(!oidc::KeySet(json::parse(in.rest(), ignored)).verifies(kSigned));
  } else {
    Buffer changed(kToken.begin(), kToken.end());
    fuzz::edit(&changed, in.rest());
    auto token = oidc::parse_token(what == "edit" ? as_text(changed) : in.rest());
    if (token && kKeys.verifies(*token))
      KUBUS_CHECK(token->claims == kSigned.claims && token->signature == kSigned.signature);
  }
  return 0;
}
