#include "schemas/lib/cel/functions.h"

#include <algorithm>

#include "schemas/lib/base/phrases.h"
#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

// Reads the signatures in library/, which are well-formed.
class SignatureReader {
 public:
  explicit SignatureReader(std::string_view text) : text_(text) {}

  std::string word() {
    std::string out(text_.substr(0, text_.find_first_of("(),. ")));
    text_.remove_prefix(out.size());
    if (out != "_?_:_") std::ranges::replace(out, ':', '.');
    return out;
  }

  bool accept(char c) {
    if (!text_.starts_with(c)) return false;
    text_.remove_prefix(1);
    return true;
  }

  std::vector<TypePtr> types() {
    std::vector<TypePtr> out;
    if (!accept('(')) return out;
    while (!accept(')')) {
      out.push_back(type());
      accept(',');
    }
    return out;
  }

  TypePtr type() {
    std::string name = word();
    std::vector<TypePtr> inner = types();
    if (name.size() == 1)
      return std::make_shared<const Type>(Type{.kind = Kind::kParameter, .name = name});
    if (name == "list") return list_type(inner[0]);
    if (name == "map") return map_type(inner[0], inner[1]);
    if (name == "optional") return optional_type(inner[0]);
    if (name == "type")
      return std::make_shared<const Type>(Type{.kind = Kind::kType, .element = inner[0]});
    for (int kind = 0; kind <= static_cast<int>(Kind::kDyn); ++kind) {
      const TypePtr& simple = simple_type(static_cast<Kind>(kind));
      if (type_name(*simple) == name) return simple;
    }
    return opaque_type(name);
  }

 private:
  std::string_view text_;
};

}  // namespace

const Functions& Functions::all() {
  static const Functions functions = [] {
    Functions f;
    for (auto add : {add_operators, add_conversions, add_calendar, add_optionals, add_strings,
                     add_formatting, add_regex, add_lists, add_urls, add_addresses, add_quantities,
                     add_versions, add_named_formats, add_authorizer})
      add(f);
    return f;
  }();
  return functions;
}

std::span<const Overload> Functions::find(std::string_view name) const {
  auto found = by_name_.find(name);
  if (found == by_name_.end()) return {};
  return found->second;
}

Overload& Functions::add(std::string_view signature, Implementation run, Cost cost) {
  SignatureReader reader(signature);
  Overload overload{.member = signature.find('.') != signature.npos, .run = run, .cost = cost};
  if (overload.member) overload.parameters.push_back(reader.type());
  reader.accept('.');
  std::string name = reader.word();
  for (TypePtr& type : reader.types()) overload.parameters.push_back(std::move(type));
  reader.accept(' ');
  overload.result = reader.type();
  return by_name_[name].emplace_back(std::move(overload));
}

void Functions::add_for(std::string_view types, std::string_view signature, Implementation run,
                        Cost cost) {
  for (std::string_view type : split_text(types, ' ')) {
    std::string text;
    for (const char& c : signature) text += c == '$' ? type : std::string_view(&c, 1);
    add(text, run, cost);
  }
}

Value no_such_overload() {
  return Value::error(phrase::kNoSuchOverload);
}

}  // namespace kubus::cel
