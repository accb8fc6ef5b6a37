#include "services/controllers/taints.h"

#include <optional>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::controllers {
namespace {

bool compare(std::string_view op, std::string_view taint, std::string_view toleration) {
  auto a = parse_integer<int64_t>(taint), b = parse_integer<int64_t>(toleration);
  if (!a || !b) return false;
  return op == "Gt" ? *a > *b : *a < *b;
}

}  // namespace

bool tolerates(const core::v1::Toleration& t, std::string_view key, std::string_view value,
               std::string_view effect) {
  std::string_view op = text_of(t.operator_());
  if (!text_of(t.effect()).empty() && text_of(t.effect()) != effect) return false;
  if (text_of(t.key()).empty()) return op == "Exists";
  if (text_of(t.key()) != key) return false;
  if (op == "Exists") return true;
  if (op == "Gt" || op == "Lt") return compare(op, value, text_of(t.value()));
  return text_of(t.value()) == value;
}

}  // namespace kubus::controllers
