#include "services/history/inquiry/identity.h"

#include <boost/json/object.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::inquiry {

Result<std::string> name_of_reader(Source& source) {
  const auto& kind = schema::builtin_kind("authentication.k8s.io", "selfsubjectreviews");
  auto request = kit::create_request(kind, "", boost::json::object(), {});
  auto answer = request ? source.call(*std::move(request)) : request.error();
  auto review = answer ? object_in(*answer, kind, answer->outcome().object()) : answer.error();
  if (!review) return review.error();
  boost::json::value status = codec::part_to_value(kind, review->bytes(), "status");
  return string_in(kubus::object_in(status, "userInfo"), "username");
}

}  // namespace kubus::inquiry
