// The target of a Subscription: "url\nTEXT", "template\nTEXT", or "spec\nJSON"; its filters:
// "filter\nJSON". A template that is accepted must give valid JSON.
#include <boost/json.hpp>

#include "services/common/kinds/subscriptions/filter.h"
#include "services/common/kinds/targets/spec.h"
#include "tests/fuzz/input.h"

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kubus;
  namespace json = boost::json;
  fuzz::Input in(data, size);
  std::string_view what = in.line();
  boost::system::error_code malformed;
  if (what == "url") {
    auto url = targets::parse_url(std::string(in.rest()));
    KUBUS_CHECK(!url || url->target.starts_with('/'));
    using enum targets::Type;
    for (targets::Type type : {kEmail, kNtfy, kTelegram, kDiscord, kPagerDuty}) {
      auto address = targets::parse_address(type, in.rest());
      if (!address) continue;
      KUBUS_CHECK(address->url.target.starts_with('/'));
      for (const std::string& to : address->to) KUBUS_CHECK(to.find_first_of("\r\n <>") == to.npos);
    }
  } else if (what == "spec") {
    (void)targets::parse(json::parse(in.rest(), malformed));
  } else if (what == "filter") {
    json::value spec = json::parse(in.rest(), malformed);
    if (!spec.is_object()) return 0;
    validation::FieldErrors errors;
    auto filter =
        subscriptions::parse_filter(spec.get_object(), "a", schema::builtin_registry(), &errors);
    for (const subscriptions::Condition& condition : filter.where) (void)condition.holds(spec);
  } else if (auto body = targets::JsonTemplate::parse(in.rest())) {
    static const json::value kValues =
        json::parse(R"({"text":"\"ä\\\n{{name}}","revision":7,"changes":[{"path":"a"},{}]})");
    json::parse(body->render(kValues), malformed, {}, {.max_depth = 64});
    KUBUS_CHECK(!malformed);
  }
  return 0;
}
