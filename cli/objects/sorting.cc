#include "cli/objects/sorting.h"

#include <algorithm>
#include <boost/json/value.hpp>
#include <tuple>

#include "cli/objects/printer.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/quantity.h"

namespace kubus::cli {
namespace {

struct SortKey {
  size_t run = 0;
  enum class Type : uint8_t { kAbsent, kAmount, kText } type = Type::kAbsent;
  Quantity amount;
  std::vector<std::tuple<std::string, size_t, std::string>> text;

  auto operator<=>(const SortKey&) const = default;
};

// Splits a text into pieces of other characters, the length of a number, and its digits.
std::vector<std::tuple<std::string, size_t, std::string>> natural_pieces(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789";
  std::vector<std::tuple<std::string, size_t, std::string>> out;
  while (!text.empty()) {
    size_t start = std::min(text.find_first_of(kDigits), text.size());
    size_t end = std::min(text.find_first_not_of(kDigits, start), text.size());
    size_t significant = std::min(text.find_first_not_of('0', start), end);
    out.emplace_back(text.substr(0, start), end - significant,
                     text.substr(significant, end - significant));
    text.remove_prefix(end);
  }
  return out;
}

Result<SortKey> sort_key_of(const jsonpath::Path& field, const Object& object) {
  boost::json::value document = document_of(object);
  auto values = field.select(document);
  SortKey key;
  // An index beyond the end of a list is an error of the path, and here only an absent value.
  if (!values || values->empty() || values->front()->is_null()) return key;
  if (values->front()->is_structured())
    return Error(Code::kInvalid, "--sort-by needs a text or a number, not a list or a map");
  std::string text = bare_text(*values->front());
  auto amount = Quantity::parse(text);
  key.type = amount ? SortKey::Type::kAmount : SortKey::Type::kText;
  if (amount) {
    key.amount = *amount;
  } else {
    key.text = natural_pieces(text);
  }
  return key;
}

}  // namespace

Result<jsonpath::Path> parse_sort_field(std::string text) {
  if (text.starts_with('{') && text.ends_with('}')) text = text.substr(1, text.size() - 2);
  if (!text.starts_with('.')) text.insert(0, ".");
  auto path = jsonpath::Path::parse(text);
  if (path) return path;
  return Error(Code::kBadRequest, "--sort-by: " + path.error().message);
}

Result<bool> sort_objects(const jsonpath::Path& field, std::vector<Object>* objects) {
  std::vector<std::pair<SortKey, Object>> keyed;
  bool found = objects->empty();
  for (const Object& object : *objects) {
    auto key = sort_key_of(field, object);
    if (!key) return key.error();
    found |= key->type != SortKey::Type::kAbsent;
    if (!keyed.empty())
      key->run = keyed.back().first.run + (keyed.back().second.kind() == object.kind() ? 0 : 1);
    keyed.emplace_back(*std::move(key), object);
  }
  std::ranges::stable_sort(keyed, [](const auto& a, const auto& b) { return a.first < b.first; });
  objects->clear();
  for (auto& entry : keyed) objects->push_back(std::move(entry.second));
  return found;
}

}  // namespace kubus::cli
