// JSONPath: "PATH or TEMPLATE\nJSON". A path in braces must be a template with the same outcome.
// The first line is also read as a field path.
#include <fmt/format.h>

#include <boost/json/parse.hpp>

#include "schemas/lib/base/field_path.h"
#include "schemas/lib/jsonpath/jsonpath.h"
#include "tests/fuzz/input.h"

namespace kubus {
namespace {

void check_field_path(std::string_view text) {
  KUBUS_CHECK(field_path::without_brackets(text).find('[') == std::string::npos);
  KUBUS_CHECK(field_path::within(field_path::member("spec", text), "spec"));
  for (std::string_view rest = text, inside; !rest.empty();) {
    size_t before = rest.size();
    field_path::take_name(&rest);
    KUBUS_CHECK(field_path::within(text, text.substr(0, text.size() - rest.size())));
    field_path::take_bracket(&rest, &inside);
    field_path::skip_item(&rest);
    field_path::take_dot(&rest);
    KUBUS_CHECK(rest.size() < before);
  }
}

}  // namespace
}  // namespace kubus

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kubus;
  fuzz::Input in(data, size);
  std::string_view text = in.line();
  check_field_path(text);
  boost::system::error_code ignored;
  boost::json::value document = boost::json::parse(in.rest(), ignored);
  if (auto whole = jsonpath::Template::parse(text)) (void)whole->render(document);

  auto path = jsonpath::Path::parse(text);
  if (!path || text.ends_with('\\')) return 0;
  auto braced = jsonpath::Template::parse(fmt::format("{{{}}}", text));
  KUBUS_CHECK(braced.ok());
  auto values = path->select(document);
  auto rendered = braced->render(document);
  if (!rendered && rendered.error().code == Code::kTooLarge) return 0;
  KUBUS_CHECK(values.ok() == rendered.ok());
  if (values && values->empty()) KUBUS_CHECK(rendered->empty());
  return 0;
}
