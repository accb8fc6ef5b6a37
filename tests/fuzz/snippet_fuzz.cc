// A snippet of nginx's configuration, in each scope. Messages about it are printable. Its rules for
// haproxy have only known beginnings, and no character that quotes, comments or expands anything.
#include <algorithm>

#include "agents/ingress/config/scripts.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/nginx/snippets.h"
#include "services/common/kinds/nginx/values.h"
#include "tests/fuzz/input.h"

namespace {

using namespace kubus;

void check_rules(const nginx::Script& script) {
  constexpr int kMaxWords = 64;  // of haproxy
  const ingress::ScriptRules rules("s", script);
  for (const std::string& line : split(rules.early() + rules.late(), '\n')) {
    KUBUS_CHECK(line.starts_with("  http-") || line.starts_with("  acl s_"));
    KUBUS_CHECK(nginx::consists_of(line, " -._~/:\\%[](){},!?+"));
    KUBUS_CHECK(line.find("  ", 1) == std::string::npos && !line.ends_with(' '));
    KUBUS_CHECK(std::ranges::count(line, ' ') < kMaxWords);
  }
  for (const nginx::Step& step : script) {
    for (const nginx::Piece& piece : step.text)
      KUBUS_CHECK(step.kind == nginx::Step::Kind::kAnswer ||
                  !nginx::has_control_characters(piece.text));
  }
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string text(data, data + size);
  for (auto scope : {nginx::Scope::kServer, nginx::Scope::kLocation, nginx::Scope::kAuth}) {
    auto snippet = nginx::translate_snippet(text, scope);
    if (!snippet) {
      KUBUS_CHECK(!nginx::has_control_characters(snippet.error().message));
      continue;
    }
    KUBUS_CHECK(std::ranges::none_of(snippet->skipped, nginx::has_control_characters));
    check_rules(snippet->script);
  }
  return 0;
}
