// The parameters of the history's routes: declared once for validation and for OpenAPI.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"
#include "services/gateway/http/http.h"
#include "services/history/inquiry/spans.h"

namespace kubus::gateway::history {

struct Parameter {
  // kList: repeated, or separated by commas. kKind and kKinds: as the CLI accepts them.
  enum class Type : uint8_t {
    kText,
    kList,
    kFlag,
    kNumber,
    kPoint,
    kNamespace,
    kLabels,
    kFields,
    kKind,
    kKinds
  };
  std::string_view name;
  Type type = Type::kText;
  std::string_view description;
  bool required = false;
  uint64_t max = (uint64_t{1} << 53) - 1;  // a number's value, or a text's length

  bool is_list() const { return type == Type::kList || type == Type::kKinds; }
};

// Returns kBadRequest with the parameter in its message and as the field of its cause.
Error bad_parameter(std::string_view name, std::string_view problem);

// The valid values of one request. An empty value counts as absent, except in a POST.
class Arguments {
 public:
  // Reads the query and, of a POST, the members of its JSON body. Errors name the parameter.
  static Result<Arguments> parse(const HttpRequest& request, const std::vector<Parameter>& declared,
                                 const schema::Registry& kinds);

  // Keeps the JSON body of a POST as it is, and accepts no query.
  static Result<Arguments> of_body(const HttpRequest& request);

  const std::string& body() const { return body_; }
  bool has(std::string_view name) const { return values_.contains(name); }
  std::string text(std::string_view name) const;
  std::vector<std::string> list(std::string_view name) const;
  bool flag(std::string_view name, bool absent = false) const;
  uint64_t number(std::string_view name, uint64_t absent = 0) const;
  inquiry::NamedPoint point(std::string_view name) const { return {std::string(name), text(name)}; }

  // kBadRequest: `name` and one of the others are both given.
  Status refuse_with(std::string_view name, std::initializer_list<std::string_view> others) const;

  // The kinds of the parameter `kind`.
  const std::vector<const schema::KindInfo*>& kinds() const { return kinds_; }
  // The parameter `namespace` if the kind has namespaces.
  std::string namespace_of(const schema::KindInfo& kind) const;
  // Returns the object that `kind`, `namespace` and `name` name. kBadRequest: one is missing.
  Result<ObjectKey> object() const;

 private:
  Status add(const std::string& name, const std::string& value,
             const std::vector<Parameter>& declared, const schema::Registry& kinds);
  Status add_body(const HttpRequest& request, const std::vector<Parameter>& declared,
                  const schema::Registry& kinds);
  Status check(const Parameter& parameter, const std::string& value, const schema::Registry& kinds);

  std::map<std::string, std::vector<std::string>, std::less<>> values_;
  std::vector<const schema::KindInfo*> kinds_;
  std::string body_;
  bool strict_ = false;  // empty values are invalid
};

}  // namespace kubus::gateway::history
