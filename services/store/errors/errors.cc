#include "services/store/errors/errors.h"

#include "schemas/lib/base/phrases.h"

#include <fmt/format.h>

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

Error no_such_resource(std::string_view group, std::string_view resource) {
  return Error(Code::kNotFound,
               fmt::format(R"(the server could not find the requested resource: "{}" in API )"
                           R"(group "{}")",
                           resource, group));
}

Error too_busy(std::string message) {
  Error busy(Code::kTooManyRequests, std::move(message));
  busy.retry_after_seconds = 1;
  return busy;
}

}  // namespace kubus::store
