// JSONPath: "PATH or TEMPLATE\nJSON". A path in braces must be a template with the same outcome.
#include <fmt/format.h>

#include <boost/json/parse.hpp>

#include "schemas/lib/jsonpath/jsonpath.h"
#include "tests/fuzz/input.h"

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kubus;
  fuzz::Input in(data, size);
  std::string_view text = in.line();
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
