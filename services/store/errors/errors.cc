#include "services/store/errors/errors.h"

#include "schemas/lib/base/phrases.h"

namespace kubus::store {

std::string in_quotes(std::string_view name) {
  return "\"" + std::string(name) + "\"";
}

Error not_found(const schema::KindInfo& kind, std::string_view name) {
  return Error(Code::kNotFound,
               kind.qualified_resource() + " " + in_quotes(name) + phrase::kNotFound);
}

Error already_exists(const schema::KindInfo& kind, std::string_view name) {
  return Error(Code::kAlreadyExists,
               kind.qualified_resource() + " " + in_quotes(name) + " already exists");
}

Error conflict(const schema::KindInfo& kind, std::string_view name, std::string_view why) {
  return Error(Code::kConflict, "Operation cannot be fulfilled on " + kind.qualified_resource() +
                                    " " + in_quotes(name) + ": " + std::string(why));
}

}  // namespace kubus::store
