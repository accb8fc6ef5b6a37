#include "services/gateway/auth/paths.h"

#include <boost/json/object.hpp>

#include "bus/kit/requests.h"
#include "schemas/authorization/v1/authorization_generated.h"
#include "schemas/lib/codec/codec.h"
#include "services/gateway/api/impersonation.h"
#include "services/gateway/api/requests.h"

namespace kubus::gateway {
namespace {

using authorization::v1::SelfSubjectAccessReview;

const schema::KindInfo& review_kind() {
  return schema::builtin_kind("authorization.k8s.io", "selfsubjectaccessreviews");
}

}  // namespace

wire::RequestT access_review(const HttpRequest& request, boost::json::object access) {
  boost::json::object review{{"spec", std::move(access)}};
  auto bytes = codec::from_value(review_kind(), std::move(review), nullptr);
  wire::RequestT out = kit::request_for(wire::Verb::Create, {&review_kind(), "", ""});
  if (bytes) out.operations[0]->object = *std::move(bytes);
  set_identity(request, &out);
  return out;
}

wire::RequestT path_review(const HttpRequest& request) {
  boost::json::object access{{"path", request.path}, {"verb", "get"}};
  return access_review(request, {{"nonResourceAttributes", std::move(access)}});
}

bool is_allowed(const kit::Answer& answer) {
  const auto* bytes = answer.outcome().object();
  auto review =
      bytes ? Object::from(review_kind(), answer.payload().part({bytes->data(), bytes->size()}))
            : std::nullopt;
  const auto* status = review ? review->as<SelfSubjectAccessReview>()->status() : nullptr;
  return status != nullptr && status->allowed().value_or(false);
}

Status check_path_review(const HttpRequest& request, const kit::Answer& answer) {
  if (is_allowed(answer)) return {};
  auto other = impersonated(request);
  const std::string& user = other && *other ? (*other)->user : request.peer.user;
  return Error(Code::kForbidden,
               "forbidden: User \"" + user + "\" cannot get path \"" + request.path + "\"");
}

}  // namespace kubus::gateway
